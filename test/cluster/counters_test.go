//go:build integration && linux

package cluster

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"weensydb/internal/testutil"
)

// A session is a connection of the memcached text protocol.
type session struct {
	net.Conn
	in *bufio.Reader
}

func (n *node) dial() (*session, error) {
	conn, err := net.Dial("tcp", n.memcache)
	if err != nil {
		return nil, err
	}
	return &session{conn, bufio.NewReader(conn)}, nil
}

// send ignores a failed write, because the reply then fails too.
func (s *session) send(request string) {
	s.SetDeadline(time.Now().Add(testutil.Timeout))
	io.WriteString(s, request)
}

// line returns the next line, or "" at the end of the connection.
func (s *session) line() string {
	line, err := s.in.ReadString('\n')
	if err != nil {
		return ""
	}
	return strings.TrimSpace(line)
}

// ask returns all replies to a script, on a new connection.
func (n *node) ask(script string) string {
	n.t.Helper()
	s, err := n.dial()
	check(n.t, err)
	defer s.Close()
	s.send(script + "quit\r\n")
	replies, _ := io.ReadAll(s.in) // the caller checks them
	return string(replies)
}

// A counter is a key that one client increments, through one node.
type counter struct {
	key     string
	node    *node
	session *session // nil after a failure

	least atomic.Int64 // the last acknowledged value
	most  atomic.Int64 // the increments that have been sent
}

// startCounters starts a client on each node, which increments its own counter and reads another's.
// Requests may fail, but no increment may be lost or repeated, and no read may be stale.
func startCounters(b *testbed) *load {
	l := &load{bed: b}
	var counters []*counter
	for i, n := range b.nodes {
		c := &counter{key: fmt.Sprint("counter", i), node: n}
		n.store(c.key, "0")
		b.t.Cleanup(c.disconnect)
		counters = append(counters, c)
	}
	for _, c := range counters {
		l.repeat(20*time.Millisecond, func(rng *rand.Rand) (bool, error) { return c.step(counters[rng.IntN(len(counters))]) })
	}
	return l
}

func (c *counter) disconnect() {
	if c.session != nil {
		c.session.Close()
		c.session = nil
	}
}

func (c *counter) step(other *counter) (served bool, err error) {
	if c.session == nil {
		c.session, err = c.node.dial()
		if err != nil {
			return false, nil
		}
	}
	defer func() {
		if !served {
			c.disconnect()
		}
	}()
	otherLeast := other.least.Load()
	c.most.Add(1)
	c.session.send(fmt.Sprintf("incr %s 1\r\nmg %s v\r\n", c.key, other.key))
	line := c.session.line()
	if isFailure(line) {
		return false, nil
	}
	value, err := c.parse(line, c.least.Load()+1)
	if err != nil {
		return false, err
	}
	c.least.Store(value)

	line = c.session.line()
	if strings.HasPrefix(line, "VA ") {
		line = c.session.line()
	}
	if isFailure(line) {
		return false, nil
	}
	_, err = other.parse(line, otherLeast)
	return err == nil, err
}

// isFailure reports whether a line leaves the outcome of a request open, or refuses it.
func isFailure(line string) bool { return line == "" || strings.HasPrefix(line, "SERVER_ERROR") }

func (c *counter) parse(line string, least int64) (int64, error) {
	value, err := strconv.ParseInt(line, 10, 64)
	if most := c.most.Load(); err != nil || value < least || value > most {
		return 0, fmt.Errorf("%s is %q, want %d to %d", c.key, line, least, most)
	}
	return value, nil
}
