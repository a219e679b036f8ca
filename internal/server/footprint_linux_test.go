package server_test

import (
	"fmt"
	"math"
	"net/netip"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"weensydb"
	"weensydb/internal/base/lockcheck"
	"weensydb/internal/server"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
)

// TestIdleFootprint counts garbage too, because it stays resident until the next collection.
func TestIdleFootprint(t *testing.T) {
	server.SetPortable(false)
	defer server.SetPortable(*portable)
	useOneLoop(t)
	const batches, count = 15, 10
	const limit = 320 // the tables of all connections add about 70 bytes, in some batches
	db := openWith(t, asCache)
	addr := netip.MustParseAddrPort(db.MemcacheAddr())
	to := &syscall.SockaddrInet4{Addr: addr.Addr().As4(), Port: int(addr.Port())}
	request, reply := []byte("mn\r\n"), make([]byte, 4)
	descriptors := make([]int, 0, batches*count)
	defer closeAll(&descriptors)
	least := uint64(math.MaxUint64)
	for range batches {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range count { // the client allocates nothing
			fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
			if err != nil {
				t.Fatal(err)
			}
			descriptors = append(descriptors, fd)
			for syscall.Connect(fd, to) == syscall.EINTR {
			}
			syscall.Write(fd, request)
			for _, err = syscall.Read(fd, reply); err == syscall.EINTR; {
				_, err = syscall.Read(fd, reply)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		runtime.ReadMemStats(&after)
		least = min(least, (after.TotalAlloc-before.TotalAlloc)/count)
	}
	if least > limit && !lockcheck.Enabled { // which allocates
		t.Errorf("%d bytes are allocated for each connection, want at most %d", least, limit)
	}
}

func asCache(c *weensydb.Config) { c.Dir, c.Cache = "", true }

// useOneLoop leaves out the fixed memory of further event loops.
func useOneLoop(t *testing.T) {
	before := runtime.GOMAXPROCS(1)
	t.Cleanup(func() { runtime.GOMAXPROCS(before) })
}

func closeAll(descriptors *[]int) {
	for _, fd := range *descriptors {
		syscall.Close(fd)
	}
}

func TestTLSFootprint(t *testing.T) {
	useOneLoop(t)
	const count = 16
	value := strings.Repeat("x", 100_000)
	defer server.SetPortable(*portable)
	for _, test := range []struct {
		name     string
		portable bool
		last     string // sent without TLS
		limit    int64  // of the heap, in bytes
	}{
		{"idle", false, "", 8 << 10},
		{"within a record", false, "\x17\x03\x03\x40\x00" + value[:16_000], 52 << 10},
		{"idle on the portable driver", true, "", 20 << 10},
	} {
		t.Run(test.name, func(t *testing.T) {
			server.SetPortable(test.portable)
			db := openTLS(t, certs.NewCA(t), weensydb.SecurityFiles{}, asCache)
			var descriptors []int
			defer closeAll(&descriptors)
			add := func() {
				c, err := connect(db.MemcacheAddr())
				testutil.Must(t, err)
				c = withTLS(c, db.tls)
				c.ask(t, "ms k 100000\r\n"+value+"\r\nmg k v\r\n", "HD\r\nVA 100000\r\n"+value+"\r\n")
				c.tcp().Write([]byte(test.last))
				descriptors = append(descriptors, detach(t, c))
			}
			add()
			before := testutil.LiveHeap()
			for range count {
				add()
			}
			testutil.Retry(t, func() error {
				if each := (testutil.LiveHeap() - before) / count; each > test.limit {
					return fmt.Errorf("%d bytes for each connection, want at most %d", each, test.limit)
				}
				return nil
			})
		})
	}
}

// detach closes c and returns another descriptor of its socket, so that the client keeps no memory.
func detach(t *testing.T, c *conn) (kept int) {
	defer c.tcp().Close()
	raw, err := c.tcp().SyscallConn()
	testutil.Must(t, err)
	raw.Control(func(fd uintptr) { kept, err = syscall.Dup(int(fd)) })
	testutil.Must(t, err)
	return kept
}
