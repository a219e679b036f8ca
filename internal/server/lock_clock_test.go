package server_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/testutil"

	"weensydb"
)

// clocks are those of a server in a test: leases last by running, whatever wall does.
type clocks struct{ running, wall atomic.Int64 } // ms

func (c *clocks) set(config *weensydb.Config) {
	config.Now = func() time.Time { return time.UnixMilli(c.wall.Load()) }
	config.Elapsed = func() time.Duration { return time.Duration(c.running.Load()) * time.Millisecond }
}

// lease takes the lock a for ttl ms and lets the time pass millisecond by millisecond,
// while the date jumps about. It returns when another client got the lock.
func lease(t *testing.T, c *clocks, addr string, ttl int64) (lasted int64) {
	t.Helper()
	const year = 365 * 24 * 3600 * 1000
	holder, other := dial(t, addr), dial(t, addr)
	began := c.running.Load()
	holder.send(t, fmt.Sprintf("lock a %d\r\n", ttl))
	holder.takeLock(t)
	holder.Close() // it holds the lock all the same
	for ; ; c.running.Add(1) {
		c.wall.Store(50*year + testutil.N[int64](20*year))
		other.send(t, fmt.Sprintf("lock a %d\r\n", forLong))
		switch line, err := readLine(other.in); {
		case strings.HasPrefix(line, "LOCKED "):
			return c.running.Load() - began
		case line != "BUSY" || c.running.Load() > began+2*ttl:
			t.Fatalf("after %d ms of %d: %q (%v)", c.running.Load()-began, ttl, line, err)
		}
	}
}

// TestLeaseClock: a lease ends late, by less than 2 ms, and never early, although the
// date jumps forwards and back and its holder has gone.
func TestLeaseClock(t *testing.T) {
	const ttl = 40
	var c clocks
	db := openWith(t, c.set)
	if lasted := lease(t, &c, db.WeensyAddr(), ttl); lasted <= ttl || lasted > ttl+2 {
		t.Errorf("a lease of %d ms has lasted %d", ttl, lasted)
	}
	// Where leases last by the date, one ends too early: the test would see it.
	c.wall.Store(1) // before all that it jumps to
	db = openWith(t, func(config *weensydb.Config) {
		c.set(config)
		config.Elapsed = func() time.Duration { return time.Duration(c.wall.Load()) * time.Millisecond }
	})
	if lasted := lease(t, &c, db.WeensyAddr(), ttl); lasted > ttl {
		t.Errorf("a lease by the date has lasted %d ms of %d", lasted, ttl)
	}
}

// TestLeaseOfWaited: the lease of one who has waited begins with the grant, and the
// client, who counts from its request plus what it was told to have waited, stops first.
func TestLeaseOfWaited(t *testing.T) {
	var c clocks
	db := openWith(t, c.set)
	holder, waiter := dial(t, db.WeensyAddr()), dial(t, db.WeensyAddr())
	c.running.Store(1000)
	holder.ask(t, "lock a 500\r\n", "LOCKED 1 500 0\r\n")
	waiter.send(t, "lock a 100 10000\r\n")
	holder.awaitWaiting(t, 1)
	c.running.Store(1030)
	holder.ask(t, "unlock a 1\r\n", "UNLOCKED\r\n")
	waiter.expect(t, "LOCKED 3 100 30\r\n")
	c.running.Store(1130)
	holder.ask(t, "lock a 500\r\n", "BUSY\r\n")
	holder.ask(t, "locks\r\n", "LOCK a 3 0 0\r\nEND\r\n")
	c.running.Store(1131)
	holder.ask(t, "lock a 500\r\n", "LOCKED 5 500 0\r\n")
	waiter.ask(t, "renew a 3 100\r\n", "LOST\r\n")
}

// TestLeaseAtRestart: after a restart a lease has its full length again, whatever the
// clock by which leases last shows then. So has a message that was lent.
func TestLeaseAtRestart(t *testing.T) {
	var c clocks
	dir := t.TempDir()
	open := func(running int64) (*weensydb.DB, *conn) {
		c.running.Store(running)
		db := openWith(t, func(config *weensydb.Config) {
			config.Dir = dir
			c.set(config)
		})
		return db, dial(t, db.WeensyAddr())
	}
	db, client := open(1_000_000)
	client.ask(t, "lock a 500\r\n", "LOCKED 1 500 0\r\n")
	client.ask(t, "send box 1\r\nx", "SENT #2\r\n")
	client.ask(t, "take box 500\r\n", "MESSAGE box 1 #2 3\r\nx\r\n")
	for _, running := range []int64{0, 2_000_000} { // the machine was started again; or was busy for long
		if err := db.Close(); err != nil {
			t.Fatal(err)
		}
		db, client = open(running)
		client.ask(t, "locks\r\n", "LOCK a 1 500 0\r\nEND\r\n")
		c.running.Add(500)
		client.ask(t, "lock a 500\r\n", "BUSY\r\n")
		client.ask(t, "take box 500\r\n", "EMPTY\r\n")
	}
	c.running.Add(1)
	client.send(t, "lock a 500\r\n")
	if fence := client.takeLock(t); fence <= 3 {
		t.Errorf("the new fence is %d", fence)
	}
	client.send(t, "take box 500\r\n")
	if line, err := readLine(client.in); !strings.HasPrefix(line, "MESSAGE box 1 #2 ") {
		t.Errorf("got %q (%v), want the message again", line, err)
	}
}

// TestFence is the story of the holder that slept: beyond its lease its plain write
// does overwrite what the next holder wrote, and its fenced one is refused.
func TestFence(t *testing.T) {
	var c clocks
	db := openWith(t, c.set)
	sleeper, next := dial(t, db.WeensyAddr()), dial(t, db.WeensyAddr())
	write := func(fence int, value string) string {
		return fmt.Sprintf("begin\r\nfence a %d\r\nset k 1\r\n%s\r\ncommit\r\n", fence, value)
	}
	const queued = "OK\r\nQUEUED\r\nQUEUED\r\n"
	sleeper.ask(t, "lock a 100\r\n", "LOCKED 1 100 0\r\n")
	sleeper.ask(t, write(1, "1"), queued+"FENCED\r\nSTORED #1\r\nCOMMITTED #2\r\n")
	c.running.Add(200)
	next.ask(t, "lock a 100\r\n", "LOCKED 4 100 0\r\n")
	next.ask(t, write(4, "2"), queued+"FENCED\r\nSTORED #1\r\nCOMMITTED #5\r\n")
	sleeper.ask(t, write(1, "3"), queued+"ABORTED 1 STALE\r\n")
	next.ask(t, "get k\r\n", "VALUE k 1 #1\r\n2\r\nEND\r\n")
	sleeper.ask(t, "set k 1\r\n3\r\n", "STORED #1\r\n")
	next.ask(t, "get k\r\n", "VALUE k 1 #1\r\n3\r\nEND\r\n")
}
