package store

import (
	"fmt"
	"math"
	"testing"

	"weensydb/internal/testutil"
)

// fillSessions sets tiny items with an expiry time until many are refused, and returns the stored keys.
func (e *evictingTable) fillSessions(prefix string) (keys []string) {
	for i := 0; i-len(keys) < 2000; i++ {
		if key := fmt.Sprint(prefix, i); e.set(key, 20, farExpiry) == OK {
			keys = append(keys, key)
		}
	}
	return keys
}

// checkTouches replaces the expiry time of each key, in every way, and checks that the CAS token stays.
func (e *evictingTable) checkTouches(keys []string) {
	e.t.Helper()
	used := e.arena.Used()
	for i, key := range keys {
		e.do(&Request{Op: Peek, Key: []byte(key)})
		want := e.res.Item.CAS
		touch := Request{Op: Touch, Key: []byte(key), Expiry: farExpiry + 1}
		requests := []Request{
			touch,
			{Op: Get, Key: touch.Key, Touch: true, Expiry: touch.Expiry},
			{Op: Get, Key: touch.Key, Touch: true, Expiry: touch.Expiry, Recache: true, RecacheAt: math.MaxInt64},
			{Op: Transact, Tx: &Transaction{Requests: []Request{touch}, Outcomes: make([]Outcome, 1)}},
		}
		status := e.do(&requests[i%len(requests)])
		e.do(&Request{Op: Peek, Key: touch.Key})
		if got := e.res.Item; status != OK || got.CAS != want || want == 0 || got.Expiry != touch.Expiry {
			e.t.Fatalf("touch %d has status %d and leaves %+v; the token was %d", i, status, got, want)
		}
	}
	if e.arena.Used() > used {
		e.t.Errorf("the touches took %d bytes", e.arena.Used()-used)
	}
}

// recovered returns a Table with so much memory that read has filled.
func recovered(t *testing.T, memory int64, read func(tab *Table) error) *evictingTable {
	e := &evictingTable{t: t, log: new(evictingLog)}
	e.Table = New(Options{
		Log: e.log, Arena: NewArena(2*evictingMemory, 64<<10), MaxItemSize: 64 << 10, Hash: newSeededHash(t, 2),
	})
	t.Cleanup(e.arena.Close)
	if err := read(e.Table); err != nil {
		t.Fatal(err)
	}
	e.log.position, e.log.id = e.Position(), e.Position()
	e.arena.SetLimit(memory)
	return e
}

func replayOf(records [][]byte) func(*Table) error {
	return func(tab *Table) error {
		r := tab.NewReplayer(2)
		for i, record := range records {
			if err := r.Replay(uint64(i+1), record); err != nil {
				r.Close()
				return err
			}
		}
		return r.Close()
	}
}

func snapshotOf(from *Table) func(*Table) error {
	var block []byte
	image := from.Snapshot(evictingNow, Sink{
		Item:  func(position uint64, r *Record) { block = AppendItem(block, position, r) },
		Room:  func() bool { return true },
		Await: func() {},
	})
	return func(tab *Table) error {
		return tab.Load(image, 1, func(restorers ...func([]byte) error) error { return restorers[0](block) })
	}
}

func TestTouchNeedsNoMemory(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	e := newEvictingTable(t, EvictNone)
	e.arena.SetLimit(evictingMemory / 2)
	keys := e.fillSessions("session")
	for name, read := range map[string]func(*Table) error{"log": replayOf(e.log.records), "snapshot": snapshotOf(e.Table)} {
		t.Run(name, func(t *testing.T) {
			restarted := recovered(t, evictingMemory/2, read)
			restarted.fillSessions("more")
			restarted.checkTouches(keys)
		})
	}
	e.touches.short.Store(true)
	e.checkTouches(keys)
}

// fieldlessRecords returns the log of a release without spare CAS fields.
func fieldlessRecords(n int) (keys []string, records [][]byte) {
	for i := range n {
		keys = append(keys, fmt.Sprint("session", i))
		put := Effect{Kind: Put, Key: []byte(keys[i]), Item: Item{ID: uint64(i + 1), Expiry: farExpiry}, FreshCAS: true}
		put.parts[0] = raw(evictingValue[:20])
		records = append(records, (&Record{Now: evictingNow, Effects: []Effect{put}}).AppendTo(nil))
	}
	return keys, records
}

func TestOlderItemsGetCASFieldsFromSpareMemory(t *testing.T) {
	testutil.Heavy(t)
	keys, records := fieldlessRecords(30_000)
	e := recovered(t, evictingMemory/2+evictingMemory/4, replayOf(records))
	before := e.Stats().Live
	if e.Sweep(0, Buckets, math.MaxInt); e.Stats().Live != before {
		t.Error("a follower, whose limit is raised, has added fields")
	}
	e.Sweep(evictingNow, Buckets, math.MaxInt)
	e.fillSessions("more")
	e.checkTouches(keys)
	if err := e.checkInvariants(); err != nil {
		t.Error(err)
	}
}

func TestFullOlderDatabaseDoesNotGrow(t *testing.T) {
	testutil.Heavy(t)
	keys, records := fieldlessRecords(30_000)
	fromLog := recovered(t, evictingMemory, replayOf(records))
	e := recovered(t, evictingMemory, snapshotOf(fromLog.Table))
	want := int64(0)
	for _, key := range keys {
		want += int64(headSize(&Item{Expiry: farExpiry}, false, len(key), 20) + 20)
	}
	reserve := int64(e.arena.reserve()) * PageSize
	e.arena.SetLimit(e.arena.Used()*100/97 + reserve)
	if e.Sweep(evictingNow, Buckets, math.MaxInt); e.Stats().Live != want {
		t.Errorf("the items take %d bytes, and took %d", e.Stats().Live, want)
	}
	if len(e.fillSessions("more")) == 0 {
		t.Error("no write was accepted")
	}
	exchange := Request{Op: Exchange, Key: []byte(keys[0]), Key2: []byte(keys[1])}
	for range 200 { // more than the head pages hold
		if status := e.do(&exchange); status != OK {
			t.Fatalf("an exchange has status %d", status)
		}
	}
	for _, key := range keys {
		if status := e.set(key, 20, farExpiry); status != OK {
			t.Fatalf("a set of the same size has status %d", status)
		}
	}
}
