//go:build linux

package cluster

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// A cutOff checks what the clients of a follower see when it loses its connection to the leader.
// Its methods give up after limit.
type cutOff struct {
	*testbed
	w                *namespaces
	limit            time.Duration
	leader, follower *node
}

var cutOffChecks = []struct {
	name  string
	run   func(cutOff) error
	relay string // how the byte relay of version 0.2.0 fails
}{
	{"late write", cutOff.lateWrite, "has overwritten"},
	{"waiters of an isolated follower", func(c cutOff) error {
		return c.deadWaiters(func() { c.w.cut(c.linksOf(c.follower)...) }, func() { c.w.heal(true) })
	}, "are still waiting"},
	{"waiters of a stopped follower", func(c cutOff) error {
		return c.deadWaiters(func() { c.follower.signal(syscall.SIGSTOP) }, func() { c.follower.signal(syscall.SIGCONT) })
	}, "are still waiting"},
	{"firewall before the leader", cutOff.firewall, "stays ready"},
}

func TestCutOffFollower(t *testing.T) {
	t.Parallel()
	w := enterNamespaces(t)
	if w == nil {
		return
	}
	b := startTestbed(t, shortTimeout(), func(n *node) { w.attach(t, n) })
	for _, c := range cutOffChecks {
		b.logf("%s", c.name)
		if err := c.run(newCutOff(b, w, testutil.Timeout)); err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func newCutOff(b *testbed, w *namespaces, limit time.Duration) cutOff {
	leader := b.settle()
	return cutOff{b, w, limit, leader, b.others(leader)[0]}
}

func (c cutOff) within(holds func() bool) bool {
	for deadline := time.Now().Add(c.limit); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}

// ask repeats a request on the nodes other than the follower until it is answered.
func (c cutOff) ask(request string, last ...string) string {
	s := &session{nodes: c.others(c.follower)}
	defer s.close()
	lines, _, _, err := insist(s, request, last...)
	check(c.t, err)
	return strings.Join(lines, " ")
}

// connect returns a session that the follower has served.
func (c cutOff) connect() *session {
	s := &session{nodes: []*node{c.follower}, patience: c.limit}
	c.t.Cleanup(s.close)
	_, _, _, err := insist(s, "get k\r\n", "END")
	check(c.t, err)
	return s
}

// lateWrite repeats a set elsewhere when the follower has given it up, and then stores a newer value.
func (c cutOff) lateWrite() error {
	s := c.connect()
	c.w.cut(c.linksOf(c.follower)...)
	_, o, err := s.ask("set k 0 0 3\r\nold\r\n", "STORED")
	c.ask("set k 0 0 3\r\nnew\r\n", "STORED")
	c.w.heal(true)
	c.await("the lost packets have arrived", func() bool { return c.w.drained(c.follower) })
	c.settle()
	if got := c.ask("get k\r\n", "END"); !strings.Contains(got, "new") {
		return fmt.Errorf("the abandoned write has overwritten a newer one: %q", got)
	}
	if o == unknown && !s.abandoned {
		return errors.New("the connection got no last line")
	}
	return err
}

// deadWaiters checks that the leader drops the waiters of a silent follower, so that they neither win
// a lock nor take a message.
func (c cutOff) deadWaiters(silence, resume func()) error {
	name := fmt.Sprint("job", time.Now().UnixNano())
	var fence string
	c.await("the lock is granted", func() bool {
		c.ask("lock "+name+" 600000\r\n", "")
		_, err := fmt.Sscanf(c.ask("locks "+name+"\r\n", "END"), "LOCK "+name+" %s", &fence)
		return err == nil
	})
	waiting := func() bool { return !strings.HasSuffix(c.ask("locks "+name+"\r\n", "END"), " 0 END") }
	c.connect().send("recv " + name + " 600000\r\n")
	c.connect().send("lock " + name + " 600000 600000\r\n")
	c.await("the clients of the follower wait", waiting)
	silence()
	defer resume()
	if !c.within(func() bool { return !waiting() }) {
		return errors.New("the follower's clients are still waiting on the leader")
	}
	c.ask("unlock "+name+" "+fence+"\r\n", "")
	c.ask("send "+name+" 2\r\nhi\r\n", "SENT")
	if lock, mail := c.ask("locks "+name+"\r\n", "END"), c.ask("recv "+name+" 0\r\n", ""); lock != "END" || !strings.HasPrefix(mail, "MESSAGE") {
		return fmt.Errorf("a dead waiter has won: locks replies %q, and recv %q", lock, mail)
	}
	return nil
}

// firewall lets the follower hear the leader, but not connect to it.
func (c cutOff) firewall() error {
	s := c.connect()
	c.w.drop(c.follower, c.leader, fmt.Sprint("ipproto tcp dport ", peerPort))
	defer c.w.heal(true)
	s.send("set k 0 0 1\r\nv\r\n")
	if !c.within(func() bool { return !c.follower.ready() }) {
		return errors.New("the follower stays ready")
	}
	if line, err := s.in.ReadString('\n'); err != nil {
		return fmt.Errorf("an open connection got %q, and then %w", line, err)
	}
	return nil
}
