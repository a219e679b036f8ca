package store

import (
	"fmt"
	"sync"
	"testing"

	"weensydb/internal/testutil"
)

// A cache cannot wait for the snapshot, and must not evict live items in place of the flushed ones.
func TestCacheReclaimsFlushedItemsDuringAStalledSnapshot(t *testing.T) {
	testutil.Heavy(t)
	s := newSharedTable(t, sharedMemory, true)
	sizes{"a:": s.half()}.apply(s.Table)
	s.add("a:", sharedMemory, 1000)
	var once sync.Once
	var before Stats
	s.Snapshot(evictingNow, Sink{Item: func(uint64, *Record) {}, Room: func() bool { return false }, Await: func() {
		once.Do(func() {
			s.do(&Request{Op: Flush})
			before = s.Stats()
			s.add("a:new", sharedMemory/2, 1000)
		})
	}})
	after := s.Stats()
	if evicted, reclaimed := after.Evictions-before.Evictions, after.Reclaimed-before.Reclaimed; evicted > reclaimed/4 {
		t.Errorf("%d items were evicted, and %d reclaimed", evicted, reclaimed)
	}
}

// A busySSD accepts no value.
type busySSD struct {
	SSD
	writes int
}

func (d *busySSD) Write([]byte, [][]byte, bool) (SSDRef, Status) {
	d.writes++
	return SSDRef{}, SSDBusy
}

func (d *busySSD) Busy() bool { return d.writes > 0 }

// The large values are in the protected chain, so the Table does not count as spilling.
func TestEvictionEndsWhileTheSSDIsBusy(t *testing.T) {
	testutil.Sequential(t)
	const memory, size = 64 << 20, 4000
	ssd := new(busySSD)
	tab := New(Options{
		Log: new(Counter), Arena: NewArena(memory, 64<<10), MaxItemSize: 64 << 10, Hash: newSeededHash(t, 0),
		Evict: true, SSD: ssd, SSDMinValue: 1024,
	})
	defer tab.arena.Close()
	sizes{"a:": memory / 2}.apply(tab)
	e := &evictingTable{Table: tab, t: t}
	const items = memory * 4 / 10 / size
	for i := range items {
		e.set(fmt.Sprint("a:", i), size, Never)
	}
	_, status := tab.evict(1, evictingNow, nil)
	if status != NoMemory || ssd.writes == 0 || ssd.writes > items/2 {
		t.Errorf("the status is %d after %d attempts to spill one of %d values", status, ssd.writes, items)
	}
}
