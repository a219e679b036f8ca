//go:build integration && !race

package cli

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
)

// A memoryGauge samples the anonymous memory of a process, plus the memory of its file on tmpfs.
type memoryGauge struct {
	file      string
	pid, peak atomic.Int64
}

func (g *memoryGauge) fileBytes() int64 {
	var stat syscall.Stat_t
	syscall.Stat(g.file, &stat) // it may not exist yet
	return stat.Blocks * 512
}

func (g *memoryGauge) run(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(3 * time.Millisecond):
		}
		before := g.fileBytes()
		_, field, _ := strings.Cut(read(fmt.Sprintf("/proc/%d/status", g.pid.Load())), "RssAnon:")
		var kib int64
		fmt.Sscan(field, &kib) // there is none while the process is down
		// Memory moves between the two, and must not be counted on both sides.
		g.peak.Store(max(g.peak.Load(), kib<<10+min(before, g.fileBytes())))
	}
}

// useLargeValues sets and gets values of up to 1 MB.
func useLargeValues(conn io.ReadWriter, client, count int) error {
	random := rand.New(rand.NewPCG(uint64(client), 0))
	noise, replies := make([]byte, 1_000_000), bufio.NewReader(conn)
	for i := range count {
		size := 1 + random.IntN(len(noise))
		fmt.Fprintf(conn, "ms k%d-%d %d q\r\n", client, i, size)
		conn.Write(noise[:size])
		fmt.Fprintf(conn, "\r\nmg k%d-%d v\r\n", client, random.IntN(i+1))
		if _, err := fmt.Fscanf(replies, "VA %d\r\n", &size); err != nil {
			return fmt.Errorf("client %d, request %d: %w", client, i, err)
		}
		replies.Discard(size + 2)
	}
	return nil
}

// TestMemcachedStaysWithinItsMemory fills a cache with an SSD over TLS, saves it to tmpfs and loads it.
func TestMemcachedStaysWithinItsMemory(t *testing.T) {
	const limit, clients, each = 80 << 20, 8, 24
	shared, err := os.MkdirTemp("/dev/shm", "weensydb")
	var space syscall.Statfs_t
	if err == nil {
		defer os.RemoveAll(shared)
		err = syscall.Statfs(shared, &space)
	}
	if err != nil || int64(space.Bavail)*int64(space.Bsize) < limit || os.Getpagesize() > 8<<10 {
		testutil.Lacks(t, "80 MiB in /dev/shm, and small pages")
	}
	t.Setenv("GOMEMLIMIT", "")
	t.Setenv("GODEBUG", "disablethp=1") // huge pages round up every mapping of the Go runtime
	ca, gauge := certs.NewCA(t), &memoryGauge{file: shared + "/saved"}
	go gauge.run(t.Context().Done())
	ssd := "ext_timeout=60s,ext_wbuf_size=16,ext_path=" + t.TempDir() + "/values:512M"
	start := func() (*cacheProcess, string) {
		child, addrs := startWithTLS(t, ca, "-l", "127.0.0.1,notls:127.0.0.1", "-m", "64", "-t", "4", "-e", gauge.file, "-o", ssd)
		gauge.pid.Store(int64(child.Cmd.Process.Pid))
		return cacheProcess{Child: child, addr: addrs[1]}.reconnect(t), addrs[0]
	}
	checkPeak := func(phase string) {
		t.Helper()
		peak := gauge.peak.Load()
		t.Logf("%s: %.1f MiB", phase, float64(peak)/(1<<20))
		if peak > limit || peak < limit/2 {
			t.Fatalf("%s: a peak of %d bytes, with a limit of %d", phase, peak, limit)
		}
	}

	c, secure := start()
	var running sync.WaitGroup
	for client := range clients {
		conn := tls.Client(testutil.Dial(t, secure), ca.Client())
		conn.SetDeadline(time.Now().Add(testutil.Timeout))
		running.Go(func() {
			defer conn.Close()
			if err := useLargeValues(conn, client, each); err != nil {
				t.Error(err)
			}
		})
	}
	running.Wait()
	checkPeak("serving")
	c.stop(syscall.SIGUSR1)
	checkPeak("saving")
	c, _ = start()
	checkPeak("loading")
	if items, stated := c.stat("curr_items"), c.stat("limit_maxbytes"); items != clients*each || stated != 64<<20 {
		t.Errorf("%d items and a limit of %d after the restart", items, stated)
	}
}
