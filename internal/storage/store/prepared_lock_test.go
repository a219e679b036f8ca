package store

import (
	"testing"

	"weensydb/internal/storage/lock"
	"weensydb/internal/testutil"
)

// ask executes a request about a lock or a mailbox, and returns its immediate answer.
func (t *Table) ask(r lock.Request, now int64) (Status, lock.Decision) {
	var res Result
	c := &Coordination{Request: r, Now: now, Answered: func() {}}
	t.Execute(&Request{Op: Coordinate, Lock: c}, linearNow, &res)
	return res.Status, c.Answer
}

// again makes a Table of a snapshot of t, or of its log, as a restart does.
func again(t *testing.T, old *Table, rec *recording, fromLog bool) *Table {
	next := New(Options{Log: rec, Arena: NewArena(64<<20, linearMaxItem), MaxItemSize: linearMaxItem, Mailboxes: &testMailboxes})
	if fromLog {
		testutil.Must(t, feed(next.Replay, rec.records))
	} else {
		photo := shoot(old, (*Table).Snapshot, linearNow)
		testutil.Must(t, feed(next.Restore, photo.records))
		testutil.Must(t, next.Resume(photo.image))
	}
	old.arena.Close()
	next.Restart(0, 0)
	return next
}

// TestPreparedLease: the lock and the message that a prepared transaction depends on stay as they are
// for as long as it takes, also if the Table is made again meanwhile; then their time goes on.
func TestPreparedLease(t *testing.T) {
	const late = 1_000_000
	for _, fromLog := range []bool{false, true} {
		for _, end := range []Op{Commit, Abort} {
			tab, rec := (&setting{}).newTable(newRand(t))
			_, grant := tab.ask(lock.Request{Op: lock.Lock, Names: []string{"a"}, TTL: 10}, 0)
			tab.ask(lock.Request{Op: lock.Send, Names: []string{"box"}, Body: []byte("m")}, 0)
			_, loan := tab.ask(lock.Request{Op: lock.Take, Names: []string{"box"}, TTL: 10}, 0)
			fence := lock.Request{Op: lock.Fence, Names: []string{"a"}, Number: grant.Number}
			ack := lock.Request{Op: lock.Ack, Names: []string{"box"}, Number: loan.Number, Token: loan.Token}
			var res Result
			tab.Execute(&Request{Op: Transact, Tx: &Transaction{Name: "t", Outcomes: make([]Outcome, 2), Requests: []Request{
				{Op: Coordinate, Lock: &Coordination{Request: fence}}, {Op: Coordinate, Lock: &Coordination{Request: ack}},
			}}}, linearNow, &res)
			if res.Status != OK {
				t.Fatalf("prepare: status %d", res.Status)
			}
			tab = again(t, tab, rec, fromLog)
			if _, d := tab.ask(lock.Request{Op: lock.Lock, Names: []string{"a"}, TTL: 10}, late); d.Status != lock.Busy {
				t.Errorf("from the log: %v: the lock is given to another: %+v", fromLog, d)
			}
			if _, d := tab.ask(lock.Request{Op: lock.Receive, Names: []string{"box"}}, late); d.Status != lock.Busy {
				t.Errorf("from the log: %v: the message has come back: %+v", fromLog, d)
			}
			if status, _ := tab.ask(ack, late); status != Held {
				t.Errorf("from the log: %v: acknowledged meanwhile: status %d", fromLog, status)
			}
			if tab.Execute(&Request{Op: end, Key: []byte("t"), Elapsed: late}, linearNow, &res); res.Status != OK {
				t.Fatalf("end: status %d", res.Status)
			}
			if _, d := tab.ask(lock.Request{Op: lock.Lock, Names: []string{"a"}, TTL: 10}, late+5); d.Status != lock.Busy {
				t.Errorf("the lease was over at the end of the transaction: %+v", d)
			}
			if _, d := tab.ask(lock.Request{Op: lock.Lock, Names: []string{"a"}, TTL: 10}, late+20); d.Status != lock.OK {
				t.Errorf("the lock stays held: %+v", d)
			}
			want := map[Op]lock.Status{Commit: lock.Busy, Abort: lock.OK}[end]
			if _, d := tab.ask(lock.Request{Op: lock.Receive, Names: []string{"box"}}, late+20); d.Status != want {
				t.Errorf("the message, later: %+v", d)
			}
			tab.arena.Close()
		}
	}
}
