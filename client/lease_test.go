package client_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
)

// openGaining opens a server whose clock can gain on that of its clients: theirs is slower, or
// stands still in a laptop that is closed.
func openGaining(t *testing.T) (db *weensydb.DB, gain func(time.Duration)) {
	var ahead atomic.Int64
	began := time.Now()
	db = openServerWith(t, weensydb.Config{
		Memory:  256 << 20,
		Elapsed: func() time.Duration { return time.Since(began) + time.Duration(ahead.Load()) },
	})
	return db, func(d time.Duration) { ahead.Add(int64(d)) }
}

// mutexFor is the lock "a" with that TTL.
func mutexFor(db database, ttl time.Duration) *client.Mutex {
	m := db.Mutex("a")
	m.TTL = ttl
	return m
}

// TestClocksPartInTheWait: what the clocks have done before a lease does not make it longer.
func TestClocksPartInTheWait(t *testing.T) {
	db, gain := openGaining(t)
	first := lock(t, mutexFor(db, 24*time.Hour))
	cl := openMeddled(t, db, func(_ int, line string) fate {
		if strings.HasPrefix(line, "renew") {
			return severed // so that the lease ends
		}
		return passed
	})
	go func() {
		for !strings.HasSuffix(tell(t, db, "locks\r\n"), " 1") { // until one waits
			time.Sleep(time.Millisecond)
		}
		gain(time.Hour)
		first.Unlock(t.Context())
	}()
	second, err := mutexFor(cl, 300*time.Millisecond).Lock(t.Context())
	must(t, err)
	_, err = db.Mutex("a").Lock(t.Context())
	must(t, err)
	if left := time.Until(second.Deadline()); left > 0 {
		t.Errorf("somebody else holds the lock, and the deadline is %v ahead", left)
	}
	waitLost(t, second)
}

func TestWaitDoesNotShortenTheLeaseOfAMessage(t *testing.T) {
	db := openServer(t)
	box := openClient(t, db.MemcacheAddr()).Mailbox("box")
	box.Lease = 80 * time.Millisecond
	taken := make(chan *client.Message, 1)
	go func() {
		m, _ := box.Take(t.Context())
		taken <- m
	}()
	testutil.Eventually(t, "a waiter", func() bool { return strings.HasSuffix(tell(t, db, "mailboxes\r\n"), " 1") })
	time.Sleep(box.Lease)
	sent := time.Now()
	must(t, db.Mailbox("box").Send(t.Context(), nil))
	m := <-taken
	if m == nil {
		t.Fatal("Take failed")
	}
	if left := m.Deadline().Sub(sent); left < box.Lease/2 || time.Until(m.Deadline()) > box.Lease {
		t.Errorf("the deadline is %v after the message was sent, with a lease of %v", left, box.Lease)
	}
}

// TestGrantComesLate: an answer that has taken longer than its lease is no grant.
func TestGrantComesLate(t *testing.T) {
	db := openServer(t)
	cl := openMeddled(t, db, atFirst("LOCKED", func(string) fate {
		if _, err := mutexFor(db, time.Hour).Lock(t.Context()); err != nil {
			t.Error(err)
		}
		return passed
	}))
	if g, err := mutexFor(cl, 50*time.Millisecond).TryLock(t.Context()); err == nil {
		t.Errorf("granted while somebody else holds it; Lost is open: %v", !isLost(g))
	}
}

// TestEveryGrantComesLate: Lock does not try for ever.
func TestEveryGrantComesLate(t *testing.T) {
	cl := openMeddled(t, openServer(t), func(_ int, line string) fate {
		if strings.HasPrefix(line, "LOCKED") {
			time.Sleep(10 * time.Millisecond) // the network's delay
		}
		return passed
	})
	_, err := mutexFor(cl, time.Millisecond).Lock(t.Context())
	wantError(t, err, "Lock", "a", client.ErrLost)
}

// TestLostIsLost: LOST ends a grant regardless of the client's clock (docs/protocol.md#locks).
func TestLostIsLost(t *testing.T) {
	db, gain := openGaining(t)
	cl, ctx := openClient(t, db.MemcacheAddr()), t.Context()
	g := lock(t, mutexFor(cl, time.Hour))
	must(t, db.Mailbox("box").Send(ctx, nil))
	m, err := cl.Mailbox("box").Take(ctx)
	must(t, err)
	gain(2 * time.Hour)
	lock(t, db.Mutex("a"))
	_, err = db.Mailbox("box").TryTake(ctx)
	must(t, err)
	wantError(t, g.Unlock(ctx), "Unlock", "a", client.ErrLost)
	wantError(t, m.Ack(ctx), "Ack", "box", client.ErrLost)
}
