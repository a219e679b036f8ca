package store

import (
	"fmt"
	"testing"

	"weensydb/internal/storage/arena"
	"weensydb/internal/testutil"
)

// TestFlushMakesRoom fills a Table until it refuses, flushes it, and fills it
// again, all in one instant of its clock: what is dead must not be in the way.
func TestFlushMakesRoom(t *testing.T) {
	tab := checkedTable(t, 8<<20, 1<<20, false)
	var res Result
	fill := func() (stored int) {
		for ; ; stored++ {
			tab.Execute(&Request{Op: Set, Key: fmt.Appendf(nil, "key-%d", stored), Value: make([]byte, 1000)}, 1000, &res)
			if res.Status == NoMemory {
				return stored
			}
		}
	}
	first := fill()
	tab.Execute(&Request{Op: Flush}, 1000, &res)
	// How well they fit depends on which of them share a stripe, a little.
	if second := fill(); first < 1000 || second < first*98/100 {
		t.Fatalf("%d items fitted, and %d after a flush", first, second)
	}
}

// TestTransactionFull: inserting takes nothing of the reserve, though the values of
// what is inserted be empty.
func TestTransactionFull(t *testing.T) {
	tab := newTestTable(2<<20, 1000, false)
	defer tab.arena.Close()
	res := Result{}
	for i := 0; res.Status == OK; i++ {
		tab.Execute(&Request{Op: Set, Key: fmt.Appendf(nil, "key-%d", i), Value: make([]byte, 700)}, linearNow, &res)
	}
	res.Status = OK
	for i := 0; res.Status == OK; i++ {
		transact(tab, &res, Request{Op: Set, Key: fmt.Appendf(nil, "%0250d", i)})
	}
	if free := tab.arena.limit() - tab.arena.used(); res.Status != NoMemory || free < tab.arena.reserve() {
		t.Errorf("status %d with %d pages free, and a reserve of %d", res.Status, free, tab.arena.reserve())
	}
}

const expiryTime = 10 * reclaimPause

// fillExpiring fills a Table until it refuses even the smallest item. It returns how many items
// it holds, of which those that expires selects are dead at expiryTime.
func fillExpiring(t *testing.T, expires func(i int) bool) (tab *Table, stored int) {
	tab = checkedTable(t, 16<<20, 1000, false)
	var res Result
	for i := 0; i-stored < 5000; i++ {
		req := Request{Op: Set, Key: fmt.Appendf(nil, "%040d", i)}
		if expires(i) {
			req.Expiry = expiryTime
		}
		if tab.Execute(&req, expiryTime-reclaimPause, &res); res.Status == OK {
			stored++
		}
	}
	return tab, stored
}

// setLarge sets an item that needs new pages, and returns how many dead items that reclaimed.
func setLarge(tab *Table, i int) (status Status, reclaimed int) {
	var res Result
	before := tab.Stats().Reclaimed
	tab.Execute(&Request{Op: Set, Key: fmt.Append(nil, "new", i), Value: make([]byte, 1000)}, expiryTime, &res)
	return res.Status, int(tab.Stats().Reclaimed - before)
}

// TestFullTableReclaimsInSteps checks that after a mass expiry no set is refused, and that none
// reclaims much more than it needs.
func TestFullTableReclaimsInSteps(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	for _, every := range []int{1, 4} {
		tab, stored := fillExpiring(t, func(i int) bool { return i%every == 0 })
		total := 0
		for i := range 1000 {
			status, reclaimed := setLarge(tab, i)
			if total += reclaimed; status != OK || reclaimed > stored/every/16 {
				t.Fatalf("1 in %d of %d items expired: set %d has status %d and reclaimed %d", every, stored, i, status, reclaimed)
			}
		}
		if total == 0 {
			t.Error("the Table was not full")
		}
	}
}

// TestFullTableBoundsFutileSearch has too few items expire to free a page. A refused set must read
// only a part of the Table, and the following ones must continue there.
func TestFullTableBoundsFutileSearch(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	const every = 20
	tab, stored := fillExpiring(t, func(i int) bool { return i%every == 0 })
	total := 0
	for i := range 1000 {
		_, reclaimed := setLarge(tab, i)
		if total += reclaimed; reclaimed > stored/every/2 {
			t.Fatalf("set %d reclaimed %d of %d expired items", i, reclaimed, stored/every)
		}
	}
	if total < stored/every*9/10 {
		t.Errorf("%d of %d expired items were reclaimed", total, stored/every)
	}
}

// TestSparePagesAreNoProgress has a set get its page but none for the index. Replay repeats this
// loop for as long as makeRoom reports progress.
func TestSparePagesAreNoProgress(t *testing.T) {
	tab := New(Options{Log: NewCounter(0), Arena: NewArena((arena.MinReserve+1)*PageSize, 0), MaxItemSize: 100})
	defer tab.arena.Close()
	req := Request{Op: Set, Key: []byte("k")}
	i, tag := tab.place(req.Key)
	for try := 0; tab.makeRoom(tab.tryOne(i, tag, &req, new(Result), arena.Adding), linearNow); try++ {
		if try == roomTries {
			t.Fatal("makeRoom always reports progress")
		}
	}
}
