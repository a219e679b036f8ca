//go:build unix

package store

import (
	"testing"

	"weensydb/internal/testutil"
)

// TestSweepInParts: a sweep stops when it has seen enough, and the next one goes on
// there; none is left out, and no item is seen twice in a round.
func TestSweepInParts(t *testing.T) {
	testutil.Heavy(t)
	const items, some = 20_000, 100
	tab := New(Options{Log: NewCounter(0), Arena: NewArena(64<<20, 1<<20), MaxItemSize: 1000})
	defer tab.arena.Close()
	var key [16]byte
	var res Result
	for i := range items {
		expiry := int64(Never)
		if i%4 == 0 {
			expiry = linearNow
		}
		tab.Execute(&Request{Op: Set, Key: benchKey(&key, i), Expiry: expiry}, linearNow-1, &res)
	}
	seen, dead, most := 0, 0, 0
	for range items / some {
		s, d := tab.Sweep(linearNow, Buckets, some)
		seen, dead, most = seen+s, dead+d, max(most, s)
	}
	if seen > items || dead != items/4 || tab.Stats().Items != items-items/4 {
		t.Errorf("%d items seen and %d dead of %d; %d are left", seen, dead, items, tab.Stats().Items)
	}
	if most < some || most > 2*some {
		t.Errorf("%d items at a time, not %d", most, some)
	}
}

// TestSweepSkipsLiveItems checks that a sweep reads only the chunks in which an item has died,
// however the item got its expiry time, and that it finds every such item.
func TestSweepSkipsLiveItems(t *testing.T) {
	const items, now = 2000, 1000
	tab := New(Options{Log: NewCounter(0), Arena: NewArena(64<<20, 1<<20), MaxItemSize: 1000})
	defer tab.arena.Close()
	var key [16]byte
	var res Result
	for i := range items {
		tab.Execute(&Request{Op: Set, Key: benchKey(&key, i), Expiry: int64(i%2) * 100 * now}, now, &res)
	}
	sweep := func(at int64, wantDead, maxSeen int) {
		t.Helper()
		if seen, dead := tab.Sweep(at, Buckets, 2*items); dead != wantDead || seen > maxSeen {
			t.Errorf("at %d: %d items read and %d dead; want %d dead and at most %d read", at, seen, dead, wantDead, maxSeen)
		}
		if err := tab.checkInvariants(); err != nil {
			t.Error(err)
		}
	}
	sweep(now, 0, 0)

	tab.Execute(&Request{Op: Touch, Key: benchKey(&key, 0), Expiry: 2 * now}, now, &res)
	tx := Transaction{Requests: []Request{{Op: Set, Key: []byte("new"), Expiry: 3 * now}}, Outcomes: make([]Outcome, 1)}
	tab.Execute(&Request{Op: Transact, Tx: &tx}, now, &res)
	sweep(2*now-1, 0, 0)
	sweep(2*now, 1, 20)
	sweep(3*now, 1, 20)
	sweep(100*now, items/2, items)
	sweep(100*now, 0, 0)

	// The stripes that are written to after a flush cannot be cleared as a whole.
	tab.Execute(&Request{Op: Flush}, 100*now, &res)
	for i := range items {
		tab.Execute(&Request{Op: Set, Key: benchKey(&key, items+i)}, 100*now, &res)
	}
	if tab.Sweep(100*now, Buckets, 2*items); tab.Stats().Items != items {
		t.Errorf("%d items after a flush and a sweep, want %d", tab.Stats().Items, items)
	}
	sweep(100*now, 0, 0)

	tab.Execute(&Request{Op: Set, Key: []byte("forgotten"), Expiry: 200 * now}, 100*now, &res)
	i, _ := tab.place([]byte("forgotten"))
	if tab.stripes[i].schedule.due = nil; tab.checkInvariants() == nil {
		t.Error("the invariants accept an expiry time that the schedule does not have")
	}
}
