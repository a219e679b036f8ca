package store

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// newHolder returns a Table of so much memory that can prepare transactions.
func newHolder(memory int64) *Table {
	return New(Options{Log: NewCounter(0), Arena: NewArena(memory, 1<<20), MaxItemSize: 1 << 20, Mailboxes: &testMailboxes})
}

// prepare prepares a transaction that sets a key of the same name.
func prepare(t *Table, name string, value []byte) Status {
	var res Result
	requests := []Request{{Op: Set, Key: []byte(name), Value: value}}
	t.Execute(&Request{Op: Transact, Tx: &Transaction{Name: name, Requests: requests, Outcomes: make([]Outcome, 1)}}, linearNow, &res)
	return res.Status
}

func settle(t *Table, op Op, name string) Status { return actor{Table: t}.settle(op, name) }

// TestPreparedBounds: there is a most of prepared transactions, in number and in memory, and room for
// another when one has ended.
func TestPreparedBounds(t *testing.T) {
	for _, c := range []struct{ size, least, most int }{{1, MaxPrepared, MaxPrepared}, {500 << 10, 10, 16}} {
		tab := newHolder(64 << 20)
		defer tab.arena.Close()
		n := 0
		for prepare(tab, fmt.Sprint("t", n), make([]byte, c.size)) == OK {
			n++
		}
		if n < c.least || n > c.most {
			t.Errorf("%d transactions of %d bytes, want %d to %d", n, c.size, c.least, c.most)
		}
		var res Result
		more := &Transaction{Name: "another", Requests: []Request{{Op: Add, Key: []byte("k"), Value: make([]byte, c.size)}}, Outcomes: make([]Outcome, 1)}
		tab.Execute(&Request{Op: Transact, Tx: more}, linearNow, &res)
		if res.Status != TooMany || res.Position < tab.last { // a crash that loses the last makes room for it
			t.Errorf("one more: status %d, resting on position %d of %d", res.Status, res.Position, tab.last)
		}
		if status := settle(tab, Abort, "t0"); status != OK {
			t.Errorf("abort: status %d", status)
		}
		if status := prepare(tab, "another", make([]byte, c.size)); status != OK {
			t.Errorf("after an abort: status %d", status)
		}
	}
}

// TestPreparedFull: what was prepared can be committed when nothing else finds room any more.
func TestPreparedFull(t *testing.T) {
	tab := newHolder(16 << 20)
	defer tab.arena.Close()
	const n = 20
	value := []byte(strings.Repeat("v", 90_000))
	for i := range n {
		if status := prepare(tab, fmt.Sprint("t", i), value); status != OK {
			t.Fatalf("prepare %d: status %d", i, status)
		}
	}
	var res Result
	for i := 0; res.Status == OK; i++ {
		tab.Execute(&Request{Op: Set, Key: fmt.Appendf(nil, "key-%d", i), Value: make([]byte, 700)}, linearNow, &res)
	}
	for i := range n {
		if status := settle(tab, Commit, fmt.Sprint("t", i)); status != OK {
			t.Errorf("commit %d of a full Table: status %d", i, status)
		}
		tab.Execute(&Request{Op: Get, Key: fmt.Appendf(nil, "t%d", i)}, linearNow, &res)
		if string(res.Value) != string(value) {
			t.Errorf("t%d: status %d, %d bytes", i, res.Status, len(res.Value))
		}
	}
	if err := tab.checkInvariants(); err != nil {
		t.Error(err)
	}
}

// TestEndedBounds: what is remembered of transactions that have ended is bounded, whatever their
// names; the oldest are forgotten first.
func TestEndedBounds(t *testing.T) {
	testutil.Sequential(t)
	tab := newHolder(16 << 20)
	defer tab.arena.Close()
	name := func(i int) string { return fmt.Sprintf("%0250d", i) }
	const n = 50_000
	for i := range n {
		if status := settle(tab, Abort, name(i)); status != OK {
			t.Fatalf("abort %d: status %d", i, status)
		}
	}
	if held := tab.arena.held() * PageSize; held > maxEnded+PageSize || held < maxEnded/2 {
		t.Errorf("they take %d bytes", held)
	}
	next := restored(t, tab)
	if next.arena.held() != tab.arena.held() {
		t.Errorf("after a restart they take %d pages, not %d", next.arena.held(), tab.arena.held())
	}
	if status := settle(tab, Commit, name(0)); status != NotFound {
		t.Errorf("the oldest: status %d", status)
	}
	if status := settle(tab, Commit, name(n-1)); status != Decided {
		t.Errorf("the newest: status %d", status)
	}
	if e := &tab.locks.ledger.ended; len(e.byName) != len(e.all()) {
		t.Errorf("%d names, %d in order", len(e.byName), len(e.all()))
	}
}

func TestReadRestsOnTheAbortThatReleasedItsKey(t *testing.T) {
	table := newHolder(16 << 20)
	var abort, read Result
	tx := &Transaction{Name: "t", Requests: []Request{{Op: Set, Key: []byte("k")}}, Outcomes: make([]Outcome, 1)}
	table.Execute(&Request{Op: Transact, Tx: tx}, 1, new(Result))
	table.Execute(&Request{Op: Abort, Key: []byte("t")}, 1, &abort)
	if table.Execute(&Request{Op: Get, Key: []byte("k")}, 1, &read); read.Status != NotFound || read.Position != abort.Position {
		t.Errorf("status %d at position %d, after an abort at %d", read.Status, read.Position, abort.Position)
	}
}
