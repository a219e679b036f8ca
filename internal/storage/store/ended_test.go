package store

import (
	"fmt"
	"testing"

	"weensydb/internal/storage/lock"
	"weensydb/internal/testutil"
)

// An actor executes requests as one user.
type actor struct {
	*Table
	user string
}

func (a actor) prepare(name string) Status {
	var res Result
	requests := []Request{{Op: Set, Key: []byte(a.user + name)}}
	tx := &Transaction{Name: name, Owner: lock.OwnerOf(a.user), Requests: requests, Outcomes: make([]Outcome, 1)}
	a.Execute(&Request{Op: Transact, Tx: tx}, linearNow, &res)
	return res.Status
}

func (a actor) settle(op Op, name string) Status {
	var res Result
	a.Execute(&Request{Op: op, Key: []byte(name), Owner: lock.OwnerOf(a.user), Admin: a.user == "admin"}, linearNow, &res)
	return res.Status
}

// restored returns a Table that was loaded from a snapshot of tab.
func restored(t *testing.T, tab *Table) *Table {
	next := newHolder(16 << 20)
	next.log = tab.log
	t.Cleanup(next.arena.Close)
	photo := shoot(tab, (*Table).Snapshot, linearNow)
	testutil.Must(t, feed(next.Restore, photo.records))
	testutil.Must(t, next.Resume(photo.image))
	return next
}

// TestOutcomesPerUser restarts from a snapshot after every step.
func TestOutcomesPerUser(t *testing.T) {
	const Prepare = Transact
	tab := newHolder(16 << 20)
	defer tab.arena.Close()
	for i, step := range []struct {
		user string
		op   Op
		name string
		want Status
	}{
		{"a", Abort, "t", OK}, {"a", Prepare, "t", NameUsed},
		{"b", Commit, "t", NotFound}, {"b", Prepare, "t", OK},
		{"a", Abort, "t", OK}, {"a", Commit, "t", Decided}, // its own, not that of b
		{"b", Commit, "t", OK}, {"b", Abort, "t", Decided},
		{"c", Commit, "t", NotFound}, {"c", Abort, "t", OK},
		{"admin", Abort, "t", Decided}, {"", Abort, "t", Decided},

		{"a", Prepare, "u", OK}, {"admin", Commit, "u", OK}, {"a", Abort, "u", Decided}, {"admin", Abort, "u", Decided},
		{"a", Prepare, "v", OK}, {"b", Commit, "v", OK}, {"a", Abort, "v", Decided}, {"b", Abort, "v", Decided},
		{"admin", Abort, "w", OK}, {"a", Prepare, "w", NameUsed},
		{"b", Abort, "y", OK}, {"admin", Abort, "y", OK}, {"a", Prepare, "y", NameUsed},

		// What has no owner, as in version 0.2.0, is shared.
		{"", Prepare, "x", OK}, {"a", Commit, "x", OK}, {"b", Abort, "x", Decided}, {"b", Prepare, "x", NameUsed},
	} {
		a, got := actor{tab, step.user}, OK
		if step.op == Prepare {
			got = a.prepare(step.name)
		} else {
			got = a.settle(step.op, step.name)
		}
		if got != step.want {
			t.Fatalf("step %d, %+v: status %d", i, step, got)
		}
		tab = restored(t, tab)
	}
}

func TestAbortsKeepOtherOutcomes(t *testing.T) {
	tab := newHolder(16 << 20)
	defer tab.arena.Close()
	a, b := actor{tab, "a"}, actor{tab, "b"}
	name := func(i int) string { return fmt.Sprintf("%0250d", i) }
	if b.prepare(name(0)) != OK || b.settle(Commit, name(0)) != OK {
		t.Fatal("the transaction was not committed")
	}
	for i := range 14_000 {
		a.settle(Abort, name(i))
	}
	if status := b.settle(Abort, name(0)); status != Decided {
		t.Errorf("the other user's outcome: status %d", status)
	}
	if status := a.settle(Commit, name(0)); status != NotFound || tab.locks.ledger.ended.size > maxEnded {
		t.Errorf("the oldest abort: status %d, with %d bytes of outcomes", status, tab.locks.ledger.ended.size)
	}
}

// TestRequestIDOwners: IDs are private, also after a restart; one without an owner is shared.
func TestRequestIDOwners(t *testing.T) {
	tab := newHolder(16 << 20)
	defer tab.arena.Close()
	ask := func(op lock.Op, user, id string) lock.Decision {
		_, answer := tab.ask(lock.Request{Op: op, Names: []string{id}, TTL: 1000, ID: id, Owner: lock.OwnerOf(user)}, 0)
		return answer
	}
	a, b, old, grant := ask(lock.Send, "a", "1"), ask(lock.Send, "b", "1"), ask(lock.Send, "", "2"), ask(lock.Lock, "a", "1")
	if a.Number == b.Number || a.Effect.ID != "1" {
		t.Errorf("messages %d and %d; the first is logged with ID %q, which version 0.2.0 must recognize", a.Number, b.Number, a.Effect.ID)
	}
	for range 2 {
		if ask(lock.Send, "a", "1").Number != a.Number || ask(lock.Send, "b", "1").Number != b.Number || ask(lock.Send, "b", "2").Number != old.Number {
			t.Error("a retry has sent another message")
		}
		if ask(lock.Lock, "b", "1").Status != lock.Busy || ask(lock.Lock, "a", "1").Number != grant.Number {
			t.Error("the grant does not belong to its user")
		}
		tab = restored(t, tab)
	}
}

// TestUnlockWithReceiptWhenFull: a request ID does not prevent freeing memory.
func TestUnlockWithReceiptWhenFull(t *testing.T) {
	tab := newHolder(2 << 20)
	defer tab.arena.Close()
	var res Result
	for i := 0; res.Status == OK; i++ {
		c := &Coordination{Request: lock.Request{Op: lock.Lock, Names: []string{fmt.Sprint(i)}, TTL: 1000}}
		tab.Execute(&Request{Op: Coordinate, Lock: c}, linearNow, &res)
	}
	c := &Coordination{Request: lock.Request{Op: lock.Unlock, Names: []string{"0"}, Number: 1}, Receipt: &Receipt{}}
	if tab.Execute(&Request{Op: Coordinate, Lock: c}, linearNow, &res); res.Status != OK || c.Answer.Status != lock.OK {
		t.Errorf("status %d, answer %d", res.Status, c.Answer.Status)
	}
}
