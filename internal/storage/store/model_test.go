package store

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"weensydb/internal/testutil"
)

func newTestTable(memory int64, maxItem int, evict bool) *Table {
	return New(Options{
		Log: NewCounter(0), Arena: NewArena(memory, int64(maxItem)), MaxItemSize: maxItem, Evict: evict,
	})
}

// checkedTable is newTestTable with a seeded hash, for a whole test. It checks the invariants at the end.
func checkedTable(t *testing.T, memory int64, maxItem int, evict bool) *Table {
	tab := newTestTable(memory, maxItem, evict)
	tab.hash = newSeededHash(t, 0)
	tab.sortAll()
	t.Cleanup(func() {
		if err := tab.checkInvariants(); err != nil {
			t.Error(err)
		}
		tab.arena.Close()
	})
	return tab
}

var testKeys = []string{"a", "b", "c", "d"}

func drawRequest(r *rapid.T, now int64) *Request {
	expiry := rapid.OneOf(rapid.Just(Never), rapid.Int64Range(now-5, now+20))
	key := func(label string) []byte { return []byte(rapid.SampledFrom(testKeys).Draw(r, label)) }
	req := &Request{
		Op:  rapid.SampledFrom([]Op{Get, Set, Set, Add, Replace, Append, Prepend, CompareSet, Delete, Incr, Decr, Touch, Exchange, Flush}).Draw(r, "op"),
		Key: key("key"), Key2: key("key2"),
		Value:  []byte(rapid.SampledFrom([]string{"", "0", "7", "10", "18446744073709551615", "hello", "a longer value"}).Draw(r, "value")),
		Old:    []byte(rapid.SampledFrom([]string{"", "7", "hello"}).Draw(r, "old")),
		Flags:  rapid.Uint32Range(0, 3).Draw(r, "flags"),
		Delta:  rapid.SampledFrom([]uint64{0, 1, 3, 1 << 63}).Draw(r, "delta"),
		Expiry: expiry.Draw(r, "expiry"),
		Touch:  rapid.Bool().Draw(r, "touch"),
		Vivify: rapid.Bool().Draw(r, "vivify"), VivifyExpiry: expiry.Draw(r, "vivifyExpiry"), Initial: 5,
		MayWin: rapid.Bool().Draw(r, "mayWin"), Recache: rapid.Bool().Draw(r, "recache"), RecacheAt: now + 10, TouchFirst: rapid.Bool().Draw(r, "touchFirst"),
		Stale: rapid.Bool().Draw(r, "stale"), DropValue: rapid.Bool().Draw(r, "drop"),
	}
	if req.Op == Flush && rapid.IntRange(0, 3).Draw(r, "now") > 0 {
		req.Expiry = now + 5 // mostly later: an empty Table shows little
	}
	req.HasCompare = req.Op == Set && rapid.IntRange(0, 3).Draw(r, "compare") == 0
	req.Stale = req.Stale && req.Op == Delete
	return req
}

// TestModel runs random requests against the Table and the sequential model of the linearizability
// test, and compares every key after each.
func TestModel(t *testing.T) {
	const maxItem = 60
	testutil.SeedRapid(t)
	rapid.Check(t, func(r *rapid.T) {
		tab, now := newTestTable(1<<30, maxItem, false), int64(1000)
		var model world
		var res Result
		var lastID uint64
		execute := func(req *Request) {
			a := &action{Request: *req, value: string(req.Value), old: string(req.Old), maxItem: maxItem}
			a.key, a.key2 = slices.Index(testKeys, string(req.Key)), slices.Index(testKeys, string(req.Key2))
			tab.Execute(&a.Request, now, &res)
			out, before := outcomeOf(tab, a, &res), model.at(now)
			var explained bool
			if model, explained = before.execute(a, &out); !explained {
				r.Fatalf("at %d: %+v -> %v; the model has %+v", now, req, out, before)
			}
			if created := model.registers[a.key]; created.present && !before.registers[a.key].present {
				if lastID++; created.item.ID != lastID {
					r.Fatalf("%+v: ID %d, want %d", req, created.item.ID, lastID)
				}
			}
		}
		cas := map[uint64]bool{}
		for range rapid.IntRange(1, 60).Draw(r, "steps") {
			now += rapid.Int64Range(0, 3).Draw(r, "passed")
			req := drawRequest(r, now)
			if req.HasCompare {
				tab.Execute(&Request{Op: Peek, Key: req.Key}, now, &res)
				req.Compare = res.Item.CAS
				if !rapid.Bool().Draw(r, "matches") || res.Status != OK {
					req.Compare++
				}
			}
			execute(req)
			if res.n > 0 && res.effects[0].FreshCAS && res.Status == OK {
				if res.Item.CAS != 0 && cas[res.Item.CAS] {
					r.Fatalf("%+v: CAS token %d was given before", req, res.Item.CAS)
				}
				cas[res.Item.CAS] = true
			}
			for _, key := range testKeys {
				execute(&Request{Op: Get, Key: []byte(key), NoBump: true})
			}
			if err := tab.checkInvariants(); err != nil {
				r.Fatalf("after %+v: %v", req, err)
			}
		}
	})
}
