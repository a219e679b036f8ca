package store

import (
	"testing"

	"weensydb/internal/storage/lock"
)

// deliver leases the next message of a mailbox, and ends the lease with op.
func (e *evictingTable) deliver(box string, op lock.Op) {
	e.t.Helper()
	end := e.claim(box, 0)
	end.Lock.Op = op
	if status := e.do(&end); status != OK || end.Lock.Answer.Status != lock.OK {
		e.t.Fatalf("status %d, %d", status, end.Lock.Answer.Status)
	}
}

func TestStatsCountRedeliveries(t *testing.T) {
	e := newEvictingTable(t, EvictNone)
	e.commit(sending("box", 1, 0))
	for _, end := range []lock.Op{lock.Yield, lock.Yield, lock.Lease, lock.Lease} {
		e.deliver("box", end)
	}
	e.claim("box", 0)
	waiter := coordinating(lock.Request{Op: lock.Take, Names: []string{"late"}, TTL: 1000, Wait: 1000})
	waiter.Lock.Answered = func() {}
	e.do(&waiter)
	e.do(new(sending("late", 1, 0)))
	if st := e.Stats(); st.Deliveries != 6 || st.Redeliveries != 2 {
		t.Errorf("%d deliveries and %d redeliveries, want 6 and 2", st.Deliveries, st.Redeliveries)
	}
}

func TestFailingMailboxes(t *testing.T) {
	e := newEvictingTable(t, EvictNone)
	expect := func(what string, want int64) {
		t.Helper()
		if got := e.Stats().FailingSince; got != want {
			t.Fatalf("%s: failing since %d, want %d", what, got, want)
		}
	}
	repeat := func(box string, ends ...lock.Op) {
		e.commit(sending(box, 1, 0))
		for _, end := range ends {
			e.deliver(box, end)
		}
	}
	const fail = lock.Lease
	repeat("occasional", fail, fail)
	repeat("deployed", lock.Yield, lock.Yield, lock.Yield, lock.Yield)
	repeat("box:dead", fail, fail, fail, fail)
	expect("no mailbox keeps failing", 0)

	for name, remove := range map[string]func(){
		"an ack":        func() { e.deliver("box", lock.Ack) },
		"a transaction": func() { e.commit(e.claim("box", 0)) },
		"a purge":       func() { e.do(&Request{Op: Coordinate, Lock: &Coordination{Purge: &lock.Purge{Mailboxes: true}}}) },
		"a prepared transaction": func() {
			e.do(new(together("name", e.claim("box", 0))))
			settle(e.Table, Commit, "name")
		},
	} {
		repeat("box", fail, fail, fail)
		repeat("healthy", lock.Ack)
		expect("beside a healthy mailbox", evictingNow)
		remove()
		expect("after "+name, 0)
	}

	repeat("box", fail, fail, fail)
	repeat("box", fail, fail)
	e.commit(e.claim("box", 0), sending("graveyard", 1, 0))
	expect("after a dead letter", evictingNow)
	repeat("box", fail)
	e.do(new(coordinating(lock.Request{Op: lock.Receive, Names: []string{"box"}})))
	expect("after the removal of a ready message", evictingNow)
	e.claim("box", 0)
	repeat("box", lock.Ack)
	expect("after a success in the first attempt", 0)
}
