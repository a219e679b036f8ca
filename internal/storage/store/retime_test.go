package store

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"weensydb/internal/storage/quota"
	"weensydb/internal/testutil"
)

// retimeOfK is the stored form of a touch of "k" until 5000, at evictingNow.
const retimeOfK = "\xe8\x07\x0c\x01k\x88\xa7\x00"

// oldRetimeOfK is that of releases before 0.8.0.
const oldRetimeOfK = "\xe8\x07\x0c\x01k\x88\x27"

func TestBothFormsOfRetimeAreParsed(t *testing.T) {
	for _, data := range []string{retimeOfK, oldRetimeOfK} {
		r, err := ParseRecord([]byte(data))
		testutil.Must(t, err)
		same := string(r.AppendTo(nil)) == data && r.Size() == len(data)
		if !same || r.Effects[0].Item.Expiry != 5000 || r.Effects[0].Extends() != (data == retimeOfK) {
			t.Errorf("%q is parsed as %+v", data, r)
		}
	}
}

func TestWhichTouchesAreShort(t *testing.T) {
	e := newEvictingTable(t, EvictNone)
	touch := Request{Op: Touch, Key: []byte("k"), Expiry: 5000}
	tx := &Transaction{Requests: []Request{touch}, Outcomes: make([]Outcome, 1)}
	for _, on := range []bool{false, true} {
		e.touches.short.Store(on)
		for _, c := range []struct {
			name   string
			expiry int64
			req    Request
			short  bool
		}{
			{"touch", 2000, touch, true},
			{"same time", 5000, touch, true},
			{"earlier time", 9000, touch, false},
			{"gat", 2000, Request{Op: Get, Touch: true, Expiry: 5000}, true},
			{"first time", Never, touch, false},
			{"no more time", 2000, Request{Op: Touch}, false},
			{"winning gat", 2000, Request{Op: Get, Touch: true, Expiry: 5000, Recache: true, RecacheAt: 9000}, false},
			{"invalidation", 2000, Request{Op: Delete, Stale: true, Touch: true, Expiry: 5000}, false},
			{"transaction", 2000, Request{Op: Transact, Tx: tx}, false},
		} {
			e.set("k", 20_000, c.expiry)
			c.req.Key = touch.Key
			status := e.do(&c.req)
			if got := string(e.log.records[1]); status != OK || (got == retimeOfK) != (on && c.short) {
				t.Errorf("%s with short touches %t: status %d, record %.20q", c.name, on, status, got)
			}
			e.checkFollower()
		}
	}
}

func TestTouchWithoutItemIsCounted(t *testing.T) {
	e := newEvictingTable(t, EvictNone)
	e.set("k", 1, 2000)
	e.do(&Request{Op: Flush})
	for _, before := range [][][]byte{nil, e.log.records} {
		got := recovered(t, evictingMemory, replayOf(append(before, []byte(retimeOfK))))
		if lost, items := got.Table.TakeLostTouches(), got.count(""); lost != 1 || items != 0 {
			t.Errorf("after %d records: %d lost touches and %d items", len(before), lost, items)
		}
	}
}

// Sweep adds CAS fields without a record, so a replay can find an item without one.
func TestRetimeAddsACASField(t *testing.T) {
	keys, records := fieldlessRecords(20_000)
	for _, key := range keys {
		touch := Effect{Kind: Retime, Key: []byte(key), Item: Item{Expiry: farExpiry + 1}}
		records = append(records, (&Record{evictingNow, []Effect{touch}}).AppendTo(nil))
	}
	e := recovered(t, evictingMemory, replayOf(records))
	for i, key := range keys {
		e.do(&Request{Op: Get, Key: []byte(key)})
		if got := e.res.Item; got.CAS != uint64(i+1) || got.Expiry != farExpiry+1 || len(e.res.Value) != 20 {
			t.Fatalf("%s is %+v", key, got)
		}
	}
	testutil.Must(t, e.checkInvariants())
}

// simulateSessions extends sessions on a Table that evicts. Some expire between the decision and the append of
// their touch, while another writer logs the later time. It returns the log and the items that are left.
func simulateSessions(t *testing.T) (records [][]byte, items map[string]logged) {
	const steps, sessions, lifetime = 6000, 300, 1000
	e, random := newEvictingTable(t, EvictExpiring), rand.New(rand.NewPCG(testutil.Seed(t), 0))
	e.touches.short.Store(true)
	overtake := func() Status {
		e.log.refuse = nil
		e.clock.advance(e.res.Before)
		_, status := Shard{e.Table}.Log(nil, Effect{Kind: Silent})
		return status
	}
	for step := range steps {
		now := e.clock.advance(e.Clock(evictingNow) + 1)
		key := fmt.Sprint("session", random.IntN(sessions))
		if step%20 == 0 && step < 200 {
			e.set(key, 1, now+1)
			e.log.refuse = overtake
		}
		if e.do(&Request{Op: Touch, Key: []byte(key), Expiry: now + lifetime}) == NotFound {
			e.set(key, random.IntN(9000), now+lifetime)
		}
		e.set(fmt.Sprint("flood", step), 1500, farExpiry)
	}
	if e.Stats().Evictions == 0 {
		t.Fatal("nothing was evicted")
	}
	items, err := dump(e.Table, 0)
	testutil.Must(t, err)
	return e.log.records, items
}

func TestNoReplayLosesASession(t *testing.T) {
	testutil.Heavy(t)
	records, want := simulateSessions(t)
	follow := func(to *Table) error {
		tab := to
		for i, record := range records {
			if err := tab.Apply(uint64(i+1), record); err != nil {
				return err
			}
			if r, _ := ParseRecord(record); r.Effects[0].Kind == Silent {
				tab.Sweep(0, Buckets, math.MaxInt)
			}
		}
		return nil
	}
	for name, read := range map[string]func(*Table) error{
		"follower": func(tab *Table) error { return follow(tab) },
		"restart":  replayOf(records),
		"current data": func(tab *Table) error {
			_, err := tab.ReplayCurrent(0, follow)
			return err
		},
	} {
		log := &Counter{id: math.MaxUint64}
		tab := New(Options{Log: log, Arena: NewArena(256<<20, 64<<10), Hash: newSeededHash(t, 2)})
		defer tab.arena.Close()
		tab.SetEviction(EvictExpiring)
		tab.SetQuotas([]quota.Quota{{Prefix: "session", Size: 1 << 20}})
		testutil.Must(t, read(tab))
		got, err := dump(tab, 0)
		testutil.Must(t, err)
		if lost, err := tab.TakeLostTouches(), sameItems(got, want); lost > 0 || err != nil {
			t.Errorf("%s: %d lost touches; %v", name, lost, err)
		}
		testutil.Must(t, tab.checkInvariants())
	}
}
