package server_test

import (
	"fmt"
	"net"
	"runtime/pprof"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
)

// forLong is a lease, or a wait, that does not end while a test runs, in ms.
const forLong = 3_600_000

// askLock asks for the lock a, for long, and waits for long; with an ID if it has one.
func askLock(id string) string { return fmt.Sprintf("lock a %d %d %s\r\n", forLong, forLong, id) }

// grant reads the reply to a lock, which must be granted, and returns the fence.
func (c *conn) grant() (fence uint64, err error) {
	c.extend()
	line, err := readLine(c.in)
	if err != nil {
		return 0, err
	}
	var ttl, waited int64
	if _, err := fmt.Sscanf(line, "LOCKED %d %d %d", &fence, &ttl, &waited); err != nil {
		return 0, fmt.Errorf("%q is no grant", line)
	}
	return fence, nil
}

// takeLock is grant for the test's own goroutine.
func (c *conn) takeLock(t *testing.T) uint64 {
	t.Helper()
	fence, err := c.grant()
	if err != nil {
		t.Fatal(err)
	}
	return fence
}

func (c *conn) unlock(t *testing.T, fence uint64) {
	t.Helper()
	c.ask(t, fmt.Sprintf("unlock a %d\r\n", fence), "UNLOCKED\r\n")
}

// waiting returns how many clients wait for a lock, which somebody holds.
func (c *conn) waiting(t *testing.T, name string) int {
	t.Helper()
	rows := c.rows(t, "locks "+name)
	if len(rows) != 1 || !strings.HasPrefix(rows[0], "LOCK "+name+" ") {
		t.Fatalf("got %q, want the lock", rows)
	}
	return atoi(strings.Fields(rows[0])[4])
}

// awaitWaiting asks until n clients wait for the lock a.
func (c *conn) awaitWaiting(t *testing.T, n int) {
	t.Helper()
	testutil.Eventually(t, fmt.Sprint(n, " clients wait"), func() bool { return c.waiting(t, "a") == n })
}

// leave ends the connection of a client that waits, in one of the ways in which they
// go: it closes, it cuts, it only sends no more.
func (c *conn) leave(t *testing.T, way int) {
	t.Helper()
	switch way % 3 {
	case 0:
		c.Close()
	case 1:
		c.Conn.(*net.TCPConn).SetLinger(0)
		c.Close()
	case 2:
		c.Conn.(*net.TCPConn).CloseWrite()
		c.expect(t, "BUSY\r\n")
		c.expectEOF(t)
	}
}

// queue has n clients wait for a lock, a third of which goes away again. It returns an
// error unless the others get it in the order in which they came. With rush, the last
// two come in the wrong order.
func queue(t *testing.T, n int, rush bool) error {
	db := openWith(t, nil)
	holder := dial(t, db.WeensyAddr())
	holder.send(t, askLock(""))
	first := holder.takeLock(t)
	threads := pprof.Lookup("threadcreate").Count()
	clients := make([]*conn, n)
	for i := range clients {
		clients[i] = dial(t, db.WeensyAddr())
	}
	if rush {
		clients[n-1], clients[n-2] = clients[n-2], clients[n-1]
	}
	for i, c := range clients {
		c.send(t, askLock(""))
		holder.awaitWaiting(t, i+1)
	}
	if more := pprof.Lookup("threadcreate").Count() - threads; more > 20+n/20 {
		t.Errorf("%d clients that wait need %d threads", n, more)
	}
	if rush {
		clients[n-1], clients[n-2] = clients[n-2], clients[n-1]
	}
	var stay []*conn
	for i, c := range clients {
		if i%3 == 1 {
			c.leave(t, i/3)
		} else {
			stay = append(stay, c)
		}
	}
	holder.awaitWaiting(t, len(stay))
	return inTurn(stay, func() { holder.unlock(t, first) })
}

// inTurn begins, and has each client give the lock back that it waits for.
func inTurn(clients []*conn, begin func()) error {
	type result struct {
		fence uint64
		err   error
	}
	results := make([]chan result, len(clients))
	for i, c := range clients {
		results[i] = make(chan result, 1)
		go func() {
			fence, err := c.grant()
			if err == nil {
				_, err = fmt.Fprintf(c, "unlock a %d\r\n", fence)
			}
			results[i] <- result{fence, err}
		}()
	}
	begin()
	last := uint64(0)
	var wrong error
	for i := range results {
		r := <-results[i]
		switch {
		case r.err != nil:
			return r.err
		case r.fence <= last && wrong == nil:
			wrong = fmt.Errorf("client %d has fence %d, and the one before it %d", i, r.fence, last)
		}
		last = r.fence
	}
	return wrong
}

// TestLockQueue: a lock is granted in the order of arrival, to those who are still
// there. That many wait costs no threads and holds up nobody.
func TestLockQueue(t *testing.T) {
	n := testutil.Size(100, 1000, 1000)
	if err := queue(t, crowdSize(t, n, 1), false); err != nil {
		t.Error(err)
	}
	if err := queue(t, 10, true); err == nil {
		t.Error("two that came in the wrong order were not noticed")
	}
}

// TestLockWaitLeavesMemory: however many wait for a lock or a message, there are buffers
// for the others' large values.
func TestLockWaitLeavesMemory(t *testing.T) {
	const clients, size = 300, 900_000
	db := openWith(t, nil)
	holder := dial(t, db.MemcacheAddr())
	holder.send(t, askLock(""))
	holder.takeLock(t)
	for range clients {
		dial(t, db.WeensyAddr()).send(t, askLock(""))
	}
	holder.awaitWaiting(t, clients)
	value := strings.Repeat("x", size)
	holder.ask(t, fmt.Sprintf("set k 0 0 %d\r\n%s\r\n", size, value), "STORED\r\n")
	holder.ask(t, "get k\r\n", fmt.Sprintf("VALUE k 0 %d\r\n%s\r\nEND\r\n", size, value))
}

// TestLockRetry: a request with an ID that is sent again, on another connection, has
// one place in the queue and one grant, whatever becomes of the first connection.
func TestLockRetry(t *testing.T) {
	db := openWith(t, nil)
	holder, first, other, again := dial(t, db.WeensyAddr()), dial(t, db.WeensyAddr()), dial(t, db.MemcacheAddr()), dial(t, db.MemcacheAddr())
	holder.send(t, askLock(""))
	fence := holder.takeLock(t)
	first.send(t, askLock("id"))
	holder.awaitWaiting(t, 1)
	other.send(t, askLock(""))
	holder.awaitWaiting(t, 2)

	again.send(t, askLock("id"))
	first.expect(t, "BUSY\r\n") // the retry has its place now,
	first.Close()               // and it does not take it along
	holder.awaitWaiting(t, 2)
	holder.unlock(t, fence)
	fence = again.takeLock(t)

	again.Close() // as if the reply had not come
	holder.send(t, askLock("id"))
	if same := holder.takeLock(t); same != fence {
		t.Errorf("the same request has got fence %d and %d", fence, same)
	}
	holder.awaitWaiting(t, 1)
	holder.unlock(t, fence)
	fence = other.takeLock(t)
	holder.ask(t, askLock("id"), "LOST\r\n")
	other.unlock(t, fence)
	holder.ask(t, askLock("id"), "LOST\r\n")
}

// TestLockWaitAtStop: a server that stops tells those who wait that it was in vain.
func TestLockWaitAtStop(t *testing.T) {
	db := openWith(t, nil)
	holder := dial(t, db.WeensyAddr())
	holder.send(t, askLock(""))
	holder.takeLock(t)
	waits := map[*conn]string{}
	for i := range 30 {
		c := dial(t, db.WeensyAddr())
		c.send(t, askLock(""))
		waits[c] = "BUSY\r\n"
		holder.awaitWaiting(t, i+1)
		c = dial(t, db.WeensyAddr())
		c.ask(t, "recv box\r\n", "EMPTY\r\n") // now it is known to be accepted
		c.send(t, fmt.Sprintf("recv box %d\r\n", forLong))
		waits[c] = "EMPTY\r\n"
	}
	closed := make(chan error)
	go func() { closed <- db.Close() }()
	for c, want := range waits {
		c.expect(t, want)
		c.expectEOF(t)
	}
	if err := <-closed; err != nil {
		t.Error(err)
	}
}

// TestLockRush: few locks that many clients want, wait for and give back as fast as
// they can. Each gets its own replies, and nobody is forgotten.
func TestLockRush(t *testing.T) {
	const clients = 8
	rounds := testutil.Size(10, 30, 30)
	defer watchdog(0)()
	for _, mode := range []weensydb.Durability{weensydb.DurabilityAlways, weensydb.DurabilityNone} {
		t.Run(string(mode), func(t *testing.T) {
			db := openWith(t, func(c *weensydb.Config) { c.Durability = mode })
			var conns []*conn
			for range clients {
				conns = append(conns, dial(t, db.WeensyAddr()))
			}
			testutil.Must(t, testutil.Concurrently(clients, func(i int) error { return conns[i].rush(rounds) }))
		})
	}
}

func (c *conn) rush(rounds int) error {
	for range rounds {
		if _, err := c.Write([]byte(askLock(""))); err != nil {
			return err
		}
		fence, err := c.grant()
		if err != nil {
			return err
		}
		fmt.Fprintf(c, "unlock a %d\r\n", fence)
		if line, err := readLine(c.in); line != "UNLOCKED" {
			return fmt.Errorf("got %q (%w), want UNLOCKED of %d", line, err, fence)
		}
	}
	return nil
}
