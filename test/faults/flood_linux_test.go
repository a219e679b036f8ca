package faults

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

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
