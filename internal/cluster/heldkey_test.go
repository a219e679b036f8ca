package cluster_test

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/wire"
)

func TestLargeWritesThatWaitForAKeyOnAFollower(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Add().Init()
		c.Add().Config.Memory = 256 << 20 // so that its own budget reclaims nothing
		c.StartMembers(1)
		addr, keyHeld := c.Members[1].Config.Memcache[0], lines(wire.ErrHeld+"\n")
		setOf := func(key string, size int) string {
			return fmt.Sprintf("set %s 0 0 %d\r\n%s\r\n", key, size, strings.Repeat("v", size))
		}
		converse(t, addr, lines("begin\nset p 0 0 1\np\nprepare t\n"))

		// The cancellation is sent after the window, and arrives before it.
		if got := converse(t, addr, setOf("p", 900<<10)); got != keyHeld {
			t.Fatalf("after a half-close: %q", got)
		}

		// Five of these reach the leader's limit of 4 MiB, so the sixth cannot wait.
		replies := make(chan string, 6)
		for range cap(replies) {
			conn := connect(t, addr)
			go func() {
				io.WriteString(conn, setOf("p", 900<<10)+"quit\r\n")
				reply, _ := io.ReadAll(conn)
				replies <- string(reply)
			}()
		}
		if got := <-replies; got != keyHeld {
			t.Fatalf("the write beyond the limit got %q", got)
		}
		if got := converse(t, addr, setOf("other", 8000)+"get other\r\nabort t\r\n"); !strings.HasPrefix(got, "STORED\r\nVALUE other 0 8000\r\n") {
			t.Fatalf("another client got %.100q", got)
		}
		for range cap(replies) - 1 {
			if got := <-replies; got != "STORED\r\n" {
				t.Errorf("a write that had to wait got %q", got)
			}
		}
	})
}
