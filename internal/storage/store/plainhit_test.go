package store

import (
	"bytes"
	"fmt"
	"reflect"
	"testing"

	"weensydb/internal/storage/arena"
)

// TestPlainHit compares readPlain with the general path, which a Recache without effect selects.
func TestPlainHit(t *testing.T) {
	plain, general := newTestTable(16<<20, 1<<20, true), newTestTable(16<<20, 1<<20, true)
	both := func(req Request, now int64, room bool) {
		t.Helper()
		var results [2]Result
		for i, table := range []*Table{plain, general} {
			req, res := req, &results[i]
			req.Recache = req.Recache || table == general
			res.Room = func(n int) []byte {
				if !room {
					return nil
				}
				return make([]byte, 0, n)
			}
			table.Execute(&req, now, res)
		}
		got, want := &results[0], &results[1]
		if !reflect.DeepEqual(got.Outcome, want.Outcome) || got.Moved != want.Moved || got.Position == 0 {
			t.Fatalf("%+v:\ngot  %+v\nwant %+v", req, got.Outcome, want.Outcome)
		}
	}
	gets := []Request{{}, {NoBump: true}, {NoValue: true}, {Uncounted: true}, {MayWin: true}, {Touch: true, Expiry: 1e9}, {Recache: true, RecacheAt: 2e9}}
	now := int64(1000)
	for _, size := range []int{0, 100, PageSize} {
		for _, stale := range []bool{false, true} {
			for i, get := range gets {
				get.Key = fmt.Appendf(nil, "%d %v %d", size, stale, i)
				both(Request{Op: Set, Key: get.Key, Value: bytes.Repeat([]byte{byte(i)}, size), Flags: 7, Expiry: 1e8}, now, true)
				if stale {
					both(Request{Op: Delete, Key: get.Key, Stale: true}, now, true)
				}
				for _, room := range []bool{false, true, true} {
					now += 1000
					both(get, now, room)
				}
			}
		}
	}
	if got, want := plain.Stats().Counters, general.Stats().Counters; got != want {
		t.Errorf("counters %+v, want %+v", got, want)
	}
}

// A Get would win a stale item, but lacks the memory to mark it. Before its next attempt, the item is stored.
func TestPlainHitAfterAnAttemptToWin(t *testing.T) {
	e, key := newEvictingTable(t, EvictNone), []byte("stale")
	e.set(string(key), 2*PageSize, Never)
	e.do(&Request{Op: Delete, Key: key, Stale: true})
	e.arena.SetLimit(PageSize)
	get := Request{Op: Get, Key: key, MayWin: true}
	res := Result{Room: func(n int) []byte { return make([]byte, 0, n) }}
	i, tag := e.place(key)
	if short := e.tryOne(i, tag, &get, &res, arena.Adding); short == 0 {
		t.Fatalf("the first attempt has ended with status %d", res.Status)
	}

	e.arena.SetLimit(evictingMemory)
	e.set(string(key), 1, Never)
	if e.tryOne(i, tag, &get, &res, arena.Adding); res.Status != OK || res.WonNow || len(res.Value) != 1 {
		t.Errorf("the second attempt gives %+v", res.Outcome)
	}
}
