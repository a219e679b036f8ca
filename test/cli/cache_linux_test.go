//go:build integration

package cli

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// The items of a cacheProcess are numbered. Each has its number as flags, and its own random value.
const cacheValueSize = 20_000

var cacheNoise = sync.OnceValue(func() string {
	b := make([]byte, 1<<17)
	rand.NewChaCha8([32]byte{}).Read(b)
	return string(b)
})

func cacheKey(i int) string   { return fmt.Sprintf("k%d:%d", i%10, i) }
func cacheValue(i int) string { return cacheNoise()[i:][:cacheValueSize] }

// A cacheProcess is a server in cache mode, with a connection to it.
type cacheProcess struct {
	*clitest.Child
	t          *testing.T
	addr, http string
	conn       net.Conn
	in         *bufio.Reader
}

func serveCache(t *testing.T, args ...string) *cacheProcess {
	t.Helper()
	common := strings.Fields("serve --cache --weensy= --memcache 127.0.0.1:0 --http 127.0.0.1:0 --rpc")
	return connectCache(t, clitest.Start(t, append(common, args...)...))
}

func connectCache(t *testing.T, child *clitest.Child) *cacheProcess {
	t.Helper()
	c := &cacheProcess{Child: child, addr: child.Expect(`^  memcache +(\S+)$`), http: child.Expect(`^  http +(?:http://)?([^\s/;,]+)`)}
	return c.reconnect(t)
}

// reconnect returns c with a new connection, for a subtest.
func (c cacheProcess) reconnect(t *testing.T) *cacheProcess {
	c.t, c.conn = t, testutil.Dial(t, c.addr)
	c.in = bufio.NewReader(c.conn)
	return &c
}

func (c *cacheProcess) send(request string) {
	c.t.Helper()
	c.conn.SetDeadline(time.Now().Add(testutil.Timeout))
	_, err := io.WriteString(c.conn, request)
	check(c.t, err)
}

func (c *cacheProcess) line() string {
	c.t.Helper()
	line, err := c.in.ReadString('\n')
	check(c.t, err)
	return strings.TrimSuffix(line, "\r\n")
}

// ask returns the first line of the reply.
func (c *cacheProcess) ask(request string) string {
	c.t.Helper()
	c.send(request + "\r\n")
	return c.line()
}

// receive fails at the first read that differs from want.
func (c *cacheProcess) receive(want string) {
	c.t.Helper()
	for got := make([]byte, len(want)); want != ""; {
		n, err := c.in.Read(got[:len(want)])
		if err != nil || string(got[:n]) != want[:n] {
			c.t.Fatalf("got %.80q (%v), want %.80q", got[:n], err, want)
		}
		want = want[n:]
	}
}

func (c *cacheProcess) stat(name string) int {
	c.t.Helper()
	var value string
	for line := c.ask("stats"); line != "END"; line = c.line() {
		if rest, ok := strings.CutPrefix(line, "STAT "+name+" "); ok {
			value = rest
		}
	}
	n, err := strconv.Atoi(value)
	if err != nil {
		c.t.Fatalf("stat %s: %v", name, err)
	}
	return n
}

// fill stores the items below n. The odd ones expire, each at another time.
func (c *cacheProcess) fill(n int) {
	c.t.Helper()
	tomorrow := int(time.Now().Unix()) + 86400 // a whole second, which metadump does not round
	for i := range n {
		c.send(fmt.Sprintf("ms %s %d q F%d T%d\r\n%s\r\n", cacheKey(i), cacheValueSize, i, i%2*(tomorrow+i), cacheValue(i)))
	}
	c.send("mn\r\n")
	c.receive("MN\r\n")
}

// hits reads the items below n, verifies those that it finds, and returns their number.
func (c *cacheProcess) hits(n int) (hits int) {
	c.t.Helper()
	const batch = 50
	for first := 0; first < n; first += batch {
		request, end := "get", min(first+batch, n)
		for i := first; i < end; i++ {
			request += " " + cacheKey(i)
		}
		line := c.ask(request)
		for i := first; i < end; i++ {
			if line == fmt.Sprintf("VALUE %s %d %d", cacheKey(i), i, cacheValueSize) {
				c.receive(cacheValue(i) + "\r\n")
				hits, line = hits+1, c.line()
			}
		}
		if line != "END" {
			c.t.Fatalf("unexpected reply %.80q", line)
		}
	}
	return hits
}

func (c *cacheProcess) wantHits(n, want int) {
	c.t.Helper()
	if got := c.hits(n); got != want {
		c.t.Fatalf("%d of %d items are present, want %d", got, n, want)
	}
}

// stop ends the process, and checks that its log contains the messages.
func (c *cacheProcess) stop(signal os.Signal, messages ...string) {
	c.t.Helper()
	c.conn.Close()
	c.Signal(signal)
	code, log := c.Exit()
	if code != 0 && signal != os.Kill {
		c.t.Fatalf("exit code %d:\n%s", code, log)
	}
	for _, message := range messages {
		if !strings.Contains(log, message) {
			c.t.Errorf("the log lacks %q:\n%s", message, log)
		}
	}
}
