package server

import (
	"context"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/auth"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/wire"
)

// features are what a server in BenchmarkOverhead has switched on.
type features struct {
	name    string
	metrics bool // request counts, latency, the slow log and hot keys
	users   bool // 1,000 users with a key prefix; each connection has its own
}

// BenchmarkOverhead compares the CPU time per get of two servers on loopback: one with some
// features on, and one with all off. The case "control" shows the noise of the method.
func BenchmarkOverhead(b *testing.B) {
	for _, on := range []features{{name: "control"}, {"metrics", true, false}, {"metrics+users", true, true}} {
		for _, pipeline := range []int{1, 16} {
			b.Run(fmt.Sprintf("%s/pipeline=%d", on.name, pipeline), func(b *testing.B) { compareOverhead(b, on, pipeline) })
		}
	}
}

// compareOverhead runs one short round on each server per iteration, so that both see the same
// noise. The client's own CPU time is not included.
func compareOverhead(b *testing.B, on features, pipeline int) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	// One Table serves both, because its layout in memory matters more than what is measured.
	arena := store.NewArena(64<<20, 1<<10)
	b.Cleanup(arena.Close)
	table := &clockedTable{tableExecutor{table: store.New(store.Options{Log: store.NewCounter(1), Arena: arena, MaxItemSize: 1 << 10})}}
	sides := [2]*overheadClient{newOverheadClient(b, table, features{}, pipeline), newOverheadClient(b, table, on, pipeline)}
	var base, ratios []float64
	for i := 0; b.Loop(); i++ {
		var took [2]float64
		took[i%2] = sides[i%2].round(b)
		took[1-i%2] = sides[1-i%2].round(b)
		base, ratios = append(base, took[0]), append(ratios, took[1]/took[0])
	}
	median := func(v []float64) float64 { slices.Sort(v); return v[len(v)/2] }
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(base), "off-cpu-ns/get")
	b.ReportMetric(100*(median(ratios)-1), "overhead-%")
}

// clockedTable reads the clock as the engine does.
type clockedTable struct{ tableExecutor }

func (*clockedTable) Now() int64 { return time.Now().UnixMilli() }

// An overheadClient uses blocking system calls, so that all its CPU time is its thread's.
type overheadClient struct {
	fds      []int
	requests [][]byte // one pipeline for each connection
	reply    []byte
	pipeline int
}

func newOverheadClient(b *testing.B, e Executor, on features, pipeline int) *overheadClient {
	const conns, valueSize = 32, 100
	port := serveOverhead(b, e, on)
	c := &overheadClient{pipeline: pipeline}
	value := strings.Repeat("x", valueSize)
	for i := range conns {
		fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { syscall.Close(fd) })
		if err := syscall.Connect(fd, &syscall.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}}); err != nil {
			b.Fatal(err)
		}
		if on.users {
			exchange(b, fd, fmt.Sprintf("auth app%d secret\r\n", i), "OK\r\n")
		}
		var gets, replies string
		for j := range pipeline {
			key := fmt.Sprintf("app:%06d:%05d", i, j)
			exchange(b, fd, fmt.Sprintf("set %s 0 0 %d\r\n%s\r\n", key, valueSize, value), "STORED\r\n")
			gets += "get " + key + "\r\n"
			replies += fmt.Sprintf("VALUE %s 0 %d\r\n%s\r\nEND\r\n", key, valueSize, value)
		}
		exchange(b, fd, gets, replies)
		c.fds, c.requests, c.reply = append(c.fds, fd), append(c.requests, []byte(gets)), make([]byte, len(replies))
	}
	return c
}

func serveOverhead(b *testing.B, e Executor, on features) (port int) {
	config := testConfig(e)
	config.MaxConns, config.Threads, config.Buffers = 100, 1, admission.NewBudget(64<<20)
	if on.users {
		users := make([]string, 1000)
		for i := range users {
			users[i] = fmt.Sprintf("app%d secret read,write app:", i)
		}
		var err error
		if config.Guard, err = auth.Load(auth.Files{AuthFile: authtest.File(b, users...)}); err != nil {
			b.Fatal(err)
		}
	}
	l := testutil.Listen(b)
	s := New(config)
	s.env.stats.unmetered = !on.metrics
	go s.Serve(l, wire.Memcache)
	b.Cleanup(func() { s.Shutdown(context.Background()) })
	return l.Addr().(*net.TCPAddr).Port
}

func exchange(b *testing.B, fd int, request, want string) {
	got := make([]byte, len(want))
	sendAll(b, fd, []byte(request))
	if receiveAll(b, fd, got); string(got) != want {
		b.Fatalf("%q: got %q, want %q", request, got, want)
	}
}

func sendAll(b *testing.B, fd int, data []byte) {
	if n, err := syscall.Write(fd, data); n != len(data) {
		b.Fatal(n, err)
	}
}

func receiveAll(b *testing.B, fd int, into []byte) {
	for len(into) > 0 {
		n, err := syscall.Read(fd, into)
		if n <= 0 && err != syscall.EINTR {
			b.Fatal(n, err)
		}
		into = into[max(0, n):]
	}
}

// round returns the server's CPU time per get, in nanoseconds.
func (c *overheadClient) round(b *testing.B) float64 {
	const sweeps = 20
	before := otherThreadsCPU()
	for range sweeps {
		for i, fd := range c.fds {
			sendAll(b, fd, c.requests[i])
		}
		for _, fd := range c.fds {
			receiveAll(b, fd, c.reply)
		}
	}
	return float64(otherThreadsCPU()-before) / float64(sweeps*len(c.fds)*c.pipeline)
}

func otherThreadsCPU() int64 {
	var process, thread unix.Timespec
	unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &process)
	unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &thread)
	return process.Nano() - thread.Nano()
}
