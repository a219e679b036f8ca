//go:build integration

package faults

import (
	"bufio"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// A served is a child that has opened its directory and listens.
type served struct {
	*clitest.Child
	weensy, memcache string // addresses
}

// startServer starts the program on dir, with segments of 4 MiB.
func startServer(t *testing.T, dir string, more ...string) *served {
	t.Helper()
	return awaitServer(clitest.Start(t, append(serveOn(dir), more...)...))
}

// awaitServer returns when c listens.
func awaitServer(c *clitest.Child) *served {
	c.T.Helper()
	s := &served{Child: c}
	s.weensy = s.Expect(`^  weensy +(.*)$`)
	s.memcache = s.Expect(`^  memcache +(.*)$`)
	s.Expect(`^  stop `)
	return s
}

func serveOn(dir string) []string {
	return []string{"serve", "--dir", dir, "--weensy", "127.0.0.1:0", "--memcache", "127.0.0.1:0", "--memory", "32m"}
}

// kill ends the process with SIGKILL and waits until it is gone.
func (s *served) kill() {
	s.T.Helper()
	s.Cmd.Process.Kill() // fails if it has ended
	s.Exit()
}

// stop ends the process in order and returns what it said.
func (s *served) stop() string {
	s.T.Helper()
	s.Signal(os.Interrupt)
	code, stderr := s.Exit()
	if code != exit.CodeOK {
		s.T.Errorf("exit code %d:\n%s", code, stderr)
	}
	return stderr
}

// A caller sends requests and reads replies, one after the other.
type caller struct {
	t    *testing.T
	conn net.Conn
	r    *bufio.Reader
}

func call(t *testing.T, addr string) *caller {
	t.Helper()
	conn := testutil.Dial(t, addr)
	return &caller{t, conn, bufio.NewReader(conn)}
}

// ask sends a request and returns the first line of its reply, all of which it
// reads.
func (c *caller) ask(request string) string {
	c.t.Helper()
	c.conn.SetDeadline(time.Now().Add(testutil.Timeout))
	if _, err := io.WriteString(c.conn, request); err != nil {
		c.t.Fatal(err)
	}
	first := c.line(request)
	for line := first; strings.HasPrefix(first, "VALUE ") && line != "END"; {
		line = c.line(request)
	}
	return first
}

// want ends the test unless the first line of the reply is the one given.
func (c *caller) want(request, reply string) {
	c.t.Helper()
	if got := c.ask(request); got != reply {
		c.t.Fatalf("%.60q is answered with %q, want %q", request, got, reply)
	}
}

func (c *caller) line(request string) string {
	c.t.Helper()
	line, err := c.r.ReadString('\n')
	if err != nil {
		c.t.Fatalf("%.60q is answered with %q and %v", request, line, err)
	}
	return strings.TrimRight(line, "\r\n")
}

// wantValue asks memcache for a key and wants the value.
func (c *caller) wantValue(key, want string) {
	c.t.Helper()
	if got, there := c.value(key); !there || got != want {
		c.t.Errorf("%s is %.40q (%d bytes, there: %v), want %.40q (%d bytes)", key, got, len(got), there, want, len(want))
	}
}

// value asks memcache for a value without line breaks.
func (c *caller) value(key string) (value string, there bool) {
	c.t.Helper()
	request := "get " + key + "\r\n"
	if _, err := io.WriteString(c.conn, request); err != nil {
		c.t.Fatal(err)
	}
	switch line := c.line(request); {
	case strings.HasPrefix(line, "VALUE "+key+" "):
		value, there = c.line(request), true
		if end := c.line(request); end != "END" {
			c.t.Fatalf("after the value of %s comes %q", key, end)
		}
	case line != "END":
		c.t.Fatalf("%q is answered with %q", request, line)
	}
	return value, there
}
