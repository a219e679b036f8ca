//go:build unix

package store

import (
	"encoding/binary"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
)

func prefetchKeys(n int) (keys [][]byte) {
	for i := range n {
		keys = append(keys, benchKey(new([16]byte), i))
	}
	return keys
}

// TestPrefetchReadsItems checks that a probe reaches the items.
func TestPrefetchReadsItems(t *testing.T) {
	tab := New(Options{Log: NewCounter(0), Arena: NewArena(64<<20, 1<<20), MaxItemSize: 1000})
	defer tab.arena.Close()
	keys := prefetchKeys(500)
	tab.Prefetch(keys) // no stripe has an index yet
	var res Result
	for _, key := range keys {
		tab.Execute(&Request{Op: Set, Key: key, Value: make([]byte, 100)}, 1, &res)
	}
	stats, missed := tab.Stats(), 0
	tab.Prefetch(keys)
	if tab.Stats().Counters != stats.Counters {
		t.Errorf("the counters changed from %+v to %+v", stats.Counters, tab.Stats().Counters)
	}
	for _, key := range keys {
		var p probe
		p.prefetchEntry(tab, key)
		if tab.Execute(&Request{Op: Get, Key: key}, 1, &res); res.Item.Fetched {
			t.Fatalf("%s counts as read", key)
		}
		if p.item(tab.arena) != tab.arena.marks(res.loc) {
			missed++
		}
	}
	if missed > 5 { // two keys can have the same tag
		t.Errorf("%d of %d items were not prefetched", missed, len(keys))
	}
}

// TestPrefetchSurvivesReusedPages gives Prefetch what it sees after an index has been replaced:
// pages with arbitrary entries, among them some with the right tag and any location.
func TestPrefetchSurvivesReusedPages(t *testing.T) {
	tab := New(Options{Log: NewCounter(0), Arena: NewArena(64<<20, 1<<20), MaxItemSize: 1000})
	defer tab.arena.Close()
	var res Result
	keys := prefetchKeys(1)
	tab.Execute(&Request{Op: Set, Key: keys[0], Value: []byte("v")}, 1, &res)
	i, tag := tab.place(keys[0])
	stale := new(page)
	tab.indexes[i].Store(&[]*page{stale})
	random := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		loc := location(random.Uint64N(1<<locBits)>>random.IntN(locBits)) | location(random.IntN(2)*(PageSize-1))
		e := makeEntry(tag-uint32(random.IntN(2)), loc)
		for at := 0; at < PageSize; at += slotSize {
			binary.LittleEndian.PutUint64(stale[at:], uint64(e))
		}
		tab.Prefetch(keys)
	}
	if tab.Execute(&Request{Op: Get, Key: keys[0]}, 1, &res); string(res.Value) != "v" {
		t.Errorf("got %q", res.Value)
	}
}

// TestPrefetchBesideWrites runs Prefetch while indexes grow and are freed. It is mainly for -race.
func TestPrefetchBesideWrites(t *testing.T) {
	tab := New(Options{Log: NewCounter(0), Arena: NewArena(64<<20, 1<<20), MaxItemSize: 1000})
	defer tab.arena.Close()
	keys := prefetchKeys(2000)
	var done atomic.Bool
	var running sync.WaitGroup
	running.Go(func() {
		for !done.Load() {
			tab.Prefetch(keys)
		}
	})
	var res Result
	for range 3 {
		tab.Execute(&Request{Op: Flush}, 1, &res)
		tab.Sweep(1, Buckets, len(keys))
		tab.arena.trim(0)
		for _, key := range keys {
			tab.Execute(&Request{Op: Set, Key: key, Value: key}, 1, &res)
		}
	}
	done.Store(true)
	running.Wait()
	if err := tab.checkInvariants(); err != nil || tab.Stats().Items != int64(len(keys)) {
		t.Errorf("%d items, want %d (%v)", tab.Stats().Items, len(keys), err)
	}
}
