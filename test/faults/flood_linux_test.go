//go:build integration

package faults

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// TestFlood: however many connect, where the system allows few descriptors, there is one
// for each segment that the log needs.
func TestFlood(t *testing.T) {
	const limited = `ulimit -n 200 && exec "$0" "$@"`
	s := awaitServer(clitest.StartAs(t, exec.Command("sh", append([]string{"-c", limited, os.Args[0]}, serveOn(t.TempDir())...)...)))
	c := call(t, s.memcache)
	c.ask("version\r\n") // a silent connection would be dropped to make room for the flood
	var flood sync.WaitGroup
	begun, enough := make(chan struct{}), make(chan struct{})
	flood.Go(func() {
		for n := 0; ; n++ {
			if n == 300 {
				close(begun)
			}
			if conn, err := net.DialTimeout("tcp", s.memcache, time.Second); err == nil {
				defer conn.Close()
			}
			select {
			case <-enough:
				return
			case <-time.After(time.Millisecond):
			}
		}
	})
	<-begun
	set := fmt.Sprintf("set k 0 0 %d\r\n%s\r\n", 900_000, strings.Repeat("x", 900_000))
	for i := range 40 {
		if got := c.ask(set); got != "STORED" {
			t.Errorf("set %d is answered with %q", i, got)
			break
		}
	}
	close(enough)
	flood.Wait()
	if said := s.stop(); strings.Contains(said, "cannot accept") {
		t.Errorf("the server said:\n%s", said)
	}
}

// TestLastDescriptor checks that a client that waits for a descriptor gets the first that is freed.
func TestLastDescriptor(t *testing.T) {
	t.Parallel()
	const free, waiting = 8, 3
	s := startServer(t, t.TempDir())
	call(t, s.weensy).ask("version\r\n") // the event loops have opened their descriptors
	call(t, s.memcache).ask("version\r\n")
	var open []string
	testutil.Eventually(t, "the log has opened its spare segment", func() bool {
		open, _ = filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", s.Cmd.Process.Pid))
		return slices.ContainsFunc(open, func(link string) bool {
			target, _ := os.Readlink(link)
			return strings.HasSuffix(target, "2.log")
		})
	})
	limit := uint64(len(open) + free)
	if err := unix.Prlimit(s.Cmd.Process.Pid, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: limit, Max: limit}, nil); err != nil {
		t.Fatal(err)
	}
	var clients []*caller
	for range free + waiting {
		clients = append(clients, call(t, s.memcache))
	}
	s.Expect("cannot accept")
	for i, c := range clients[len(clients)-waiting:] {
		clients[i].conn.Close()
		if got := c.ask("mn\r\n"); got != "MN" {
			t.Errorf("waiting client %d got %q", i, got)
		}
	}
}
