package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
)

// lock locks m, or ends the test.
func lock(t *testing.T, m *client.Mutex) *client.Grant {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), longWait)
	defer cancel()
	g, err := m.Lock(ctx)
	must(t, err)
	return g
}

// isLost reports whether g knows already that it is lost.
func isLost(g *client.Grant) bool {
	select {
	case <-g.Lost():
		return true
	default:
		return false
	}
}

// waitLost waits until g knows that it is lost.
func waitLost(t *testing.T, g *client.Grant) {
	t.Helper()
	testutil.Receive(t, "the grant is lost", g.Lost())
}

func checkLock(t *testing.T, db database) {
	ctx, m := t.Context(), db.Mutex("a")
	first := lock(t, m)
	_, err := db.Mutex("a").TryLock(ctx)
	wantError(t, err, "TryLock", "a", client.ErrBusy)
	if isLost(first) {
		t.Error("a grant is lost from the beginning")
	}
	must(t, first.Unlock(ctx))
	waitLost(t, first)
	wantError(t, first.Unlock(ctx), "Unlock", "a", client.ErrLost)
	second, err := m.TryLock(ctx)
	must(t, err)
	if second.Fence() <= first.Fence() {
		t.Errorf("fence %d after %d", second.Fence(), first.Fence())
	}
	wantError(t, first.Unlock(ctx), "Unlock", "a", client.ErrLost)
	_, err = m.TryLock(ctx)
	wantError(t, err, "TryLock", "a", client.ErrBusy) // a stale Unlock does nothing
	ended, cancel := context.WithCancel(ctx)
	cancel()
	must(t, second.Unlock(ended)) // as a deferred one often is
	must(t, lock(t, m).Unlock(ctx))
	for _, names := range [][]string{nil, {""}, {"two words"}, {"a", "b\n"}, make([]string, 65)} {
		_, err := db.Mutex(names...).Lock(ctx)
		atFault := strings.Join(names, " ")
		if len(names) == 2 {
			atFault = names[1]
		}
		wantError(t, err, "Lock", atFault, client.ErrKey)
	}
}

// checkLockOrder: all who wait are granted the lock, one at a time, with growing fences.
func checkLockOrder(t *testing.T, db database) {
	const clients, times = 8, 20
	held := 0 // guarded by the lock that is tested, which the race detector checks, too
	last := uint64(0)
	var group sync.WaitGroup
	for range clients {
		group.Go(func() {
			for range times {
				g, err := db.Mutex("a").Lock(t.Context())
				if err != nil {
					t.Error(err)
					return
				}
				if held++; held != 1 || g.Fence() <= last {
					t.Errorf("%d hold it, with fence %d after %d", held, g.Fence(), last)
				}
				last = g.Fence()
				held--
				if err := g.Unlock(t.Context()); err != nil {
					t.Error(err)
				}
			}
		})
	}
	group.Wait()
}

// checkLockLeave: who does not wait any more is not granted the lock, and who was granted
// it while leaving gives it back: otherwise the next round would wait for an hour. The
// context ends and the lock is given back in any order.
func checkLockLeave(t *testing.T, db database) {
	m := db.Mutex("a")
	m.TTL = time.Hour
	left := 0
	var unlocks sync.WaitGroup
	for i := 0; i < 50 || left == 0 && i < 5000; i++ {
		g := lock(t, m)
		ctx, cancel := context.WithTimeout(t.Context(), testutil.N(2*time.Millisecond))
		unlocks.Go(func() {
			time.Sleep(testutil.N(2 * time.Millisecond))
			if err := g.Unlock(t.Context()); err != nil {
				t.Error(err)
			}
		})
		if g, err := m.Lock(ctx); err == nil {
			must(t, g.Unlock(t.Context()))
		} else {
			wantError(t, err, "Lock", "a", context.DeadlineExceeded)
			left++
		}
		cancel()
		unlocks.Wait()
	}
	if left == 0 {
		t.Error("nobody has left")
	}
}

// checkRenewal: a grant outlives its lease. A busy machine may not get to renew a short
// one, so it may try longer ones.
func checkRenewal(t *testing.T, db database) {
	m := db.Mutex("a")
	for m.TTL = 100 * time.Millisecond; m.TTL < longWait; m.TTL *= 2 {
		g := lock(t, m)
		select {
		case <-g.Lost():
			continue
		case <-time.After(3 * m.TTL):
		}
		other, err := db.Mutex("a").TryLock(t.Context())
		if err == nil { // the lease expired in a pause
			must(t, other.Unlock(t.Context()))
		}
		if errors.Is(err, client.ErrBusy) && g.Unlock(t.Context()) == nil {
			return
		}
	}
	t.Error("no grant outlives its lease")
}

func checkLockAll(t *testing.T, db database) {
	ctx := t.Context()
	both := lock(t, db.Mutex("a", "b"))
	for _, name := range []string{"a", "b"} {
		_, err := db.Mutex(name).TryLock(ctx)
		wantError(t, err, "TryLock", name, client.ErrBusy)
	}
	_, err := db.Mutex("b", "c").TryLock(ctx)
	wantError(t, err, "TryLock", "b c", client.ErrBusy)
	c := lock(t, db.Mutex("c")) // none of the two was locked
	must(t, both.Unlock(ctx))
	must(t, c.Unlock(ctx))
	names := []string{"b", "c", "a"}
	m := db.Mutex(names...)
	names[0] = "the caller's own"
	all := lock(t, m)
	_, err = db.Mutex("b").TryLock(ctx)
	wantError(t, err, "TryLock", "b", client.ErrBusy)
	must(t, all.Unlock(ctx))

	most := make([]string, 64)
	for i := range most {
		most[i] = fmt.Sprintf("%0250d", i)
	}
	all = lock(t, db.Mutex(most...))
	_, err = db.Mutex(most[63]).TryLock(ctx)
	wantError(t, err, "TryLock", most[63], client.ErrBusy)
	must(t, all.Unlock(ctx))
}

func checkFenced(t *testing.T, db database) {
	ctx := t.Context()
	write := func(g *client.Grant, value string) error {
		return db.Update(ctx, []string{"k"}, func(tx *client.Tx) error {
			tx.Fenced(g)
			return tx.Set("k", []byte(value))
		})
	}
	first := lock(t, db.Mutex("a"))
	must(t, write(first, "first"))
	must(t, first.Unlock(ctx))
	second := lock(t, db.Mutex("a"))
	wantError(t, write(first, "too late"), "Update", "a", client.ErrLost)
	must(t, write(second, "second"))
	wantError(t, db.Update(ctx, nil, func(tx *client.Tx) error { tx.Fenced(first); return nil }), "Update", "a", client.ErrLost)
	must(t, db.Update(ctx, nil, func(tx *client.Tx) error { tx.Fenced(second); return nil }))
	must(t, second.Unlock(ctx))
	wantValue(t, db, "k", "second")
}

func checkMailbox(t *testing.T, db database) {
	ctx, box := t.Context(), db.Mailbox("box")
	for i := range 3 {
		must(t, box.Send(ctx, fmt.Append(nil, "message\r\n", i)))
	}
	taken, err := box.Take(ctx)
	must(t, err)
	received, err := box.Receive(ctx)
	must(t, err)
	if string(taken.Body) != "message\r\n0" || string(received) != "message\r\n1" {
		t.Errorf("%q and %q", taken.Body, received)
	}
	must(t, taken.Ack(ctx))
	must(t, taken.Ack(ctx))
	_, err = box.TryReceive(ctx)
	must(t, err)
	_, err = box.TryReceive(ctx)
	wantError(t, err, "TryReceive", "box", client.ErrEmpty)
	_, err = box.TryTake(ctx)
	wantError(t, err, "TryTake", "box", client.ErrEmpty)

	short, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
	defer cancel()
	_, err = box.Receive(short)
	wantError(t, err, "Receive", "box", context.DeadlineExceeded)

	waiting := make(chan string)
	go func() {
		body, err := box.Receive(ctx)
		waiting <- fmt.Sprintf("%s %v", body, err)
	}()
	must(t, box.Send(ctx, []byte("late")))
	if got := <-waiting; got != "late <nil>" {
		t.Error(got)
	}
	wantError(t, box.Send(ctx, make([]byte, 1<<20)), "Send", "box", client.ErrTooLarge)
	wantError(t, db.Mailbox("two words").Send(ctx, nil), "Send", "two words", client.ErrKey)
}

// checkAck: a message that comes back is counted once, since it is acknowledged at the
// instant at which it is counted.
func checkAck(t *testing.T, db database) {
	ctx, box := t.Context(), db.Mailbox("box")
	box.Lease = time.Millisecond
	must(t, box.Send(ctx, []byte("one")))
	slow, err := box.Take(ctx)
	must(t, err)
	box.Lease = time.Hour
	quick, err := box.Take(ctx) // it has come back
	must(t, err)
	count := func(m *client.Message) error {
		return db.Update(ctx, []string{"count"}, func(tx *client.Tx) error {
			n, err := balance(tx, "count")
			if err != nil && !errors.Is(err, client.ErrNotFound) {
				return err
			}
			tx.Ack(m)
			return tx.Set("count", fmt.Append(nil, n+1))
		})
	}
	wantError(t, count(slow), "Update", "box", client.ErrLost)
	wantError(t, slow.Ack(ctx), "Ack", "box", client.ErrLost)
	must(t, count(quick))
	wantError(t, count(quick), "Update", "box", client.ErrLost)
	wantValue(t, db, "count", "1")
}

func checkElection(t *testing.T, db database) {
	ctx, cancel := context.WithTimeout(t.Context(), longWait)
	defer cancel()
	election := db.Election("boss")
	election.Poll = time.Millisecond
	wantError(t, election.Resign(ctx), "Resign", "boss", client.ErrLost)
	g, err := election.Campaign(ctx, nil)
	must(t, err)
	must(t, g.Unlock(ctx))
	wantError(t, election.Resign(ctx), "Resign", "boss", client.ErrLost)
	var group sync.WaitGroup
	defer group.Wait()
	var last uint64
	for leader, err := range election.Observe(ctx) {
		must(t, err)
		switch {
		case leader.Epoch == 0 && last == 0:
			group.Go(func() { campaign(ctx, t, db, "Ada") })
		case leader.Epoch == 0:
		case leader.Epoch <= last:
			t.Fatalf("epoch %d after %d", leader.Epoch, last)
		case string(leader.Value) == "Ada":
			last = leader.Epoch
			group.Go(func() { campaign(ctx, t, db, "Grace") })
			must(t, db.Set(ctx, "resign", nil))
		case string(leader.Value) == "Grace":
			return
		default:
			t.Fatalf("%q leads", leader.Value)
		}
	}
}

// campaign leads until it is told to resign, if it is Ada, and else until ctx ends.
func campaign(ctx context.Context, t *testing.T, db database, name string) {
	election := db.Election("boss")
	g, err := election.Campaign(ctx, []byte(name))
	if err != nil {
		t.Error(err)
		return
	}
	for name == "Ada" && ctx.Err() == nil {
		if _, err := db.Get(ctx, "resign"); err == nil {
			break
		}
	}
	if isLost(g) {
		t.Errorf("%s is no leader any more", name)
	}
	if name == "Ada" {
		if err := election.Resign(ctx); err != nil {
			t.Error(err)
		}
	}
}

// checkLocksClosed: whoever waits is told, and so is whoever holds a lock.
func checkLocksClosed(t *testing.T, db database) {
	g := lock(t, db.Mutex("a"))
	errs := make(chan error, 2)
	go func() {
		_, err := db.Mutex("a").Lock(t.Context())
		errs <- err
	}()
	go func() {
		_, err := db.Mailbox("a").Receive(t.Context())
		errs <- err
	}()
	time.Sleep(10 * time.Millisecond) // it does not matter if they do not wait yet
	must(t, db.Close())
	for range 2 {
		if err := <-errs; !errors.Is(err, client.ErrClosed) {
			t.Errorf("a wait that Close has ended: %v", err)
		}
	}
	waitLost(t, g)
	wantError(t, g.Unlock(t.Context()), "Unlock", "a", client.ErrClosed)
}

func checkLockList(t *testing.T, db database) {
	ctx := t.Context()
	mutex := db.Mutex("job/b", "job/a", "other")
	mutex.TTL = time.Hour
	grant, err := mutex.Lock(ctx)
	must(t, err)
	held, err := db.Locks(ctx, "job/")
	must(t, err)
	if len(held) != 2 || held[0].Name != "job/a" || held[1].Name != "job/b" || held[0].Fence != grant.Fence() ||
		held[0].TTL < 50*time.Minute || held[0].TTL > time.Hour {
		t.Errorf("held: %+v", held)
	}
	must(t, grant.Unlock(ctx))
	if held, err := db.Locks(ctx, ""); err != nil || len(held) != 0 {
		t.Errorf("after Unlock: %+v, %v", held, err)
	}
}
