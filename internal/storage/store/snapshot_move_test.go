package store

import (
	"math"
	"testing"
)

// The new shard of an item can extend it with a Retime, which a restore applies to the item in this snapshot.
func TestSnapshotKeepsExportedItems(t *testing.T) {
	const expiry = evictingNow + 1000
	sweep := func(e *evictingTable) { e.Sweep(0, Buckets, math.MaxInt) }
	get := func(e *evictingTable) { e.do(&Request{Op: Get, Key: []byte("k")}) }
	reset := func(e *evictingTable) { e.ResetClock(func() int64 { return evictingNow }) }
	for name, reclaim := range map[string]func(*evictingTable){"sweep": sweep, "get": get, "clock reset": reset} {
		for _, hasRoom := range []bool{true, false} {
			e := newEvictingTable(t, EvictNone)
			e.set("k", 1, expiry)
			saved, moved := 0, false
			moveAndExpire := func() {
				if moved {
					return
				}
				moved = true
				Shard{e.Table}.Export(nil, []byte("k"))
				e.clock.advance(expiry)
				reclaim(e)
			}
			e.Snapshot(0, Sink{
				Item:  func(uint64, *Record) { saved++ },
				Room:  func() bool { return hasRoom },
				Await: moveAndExpire,
			})
			if saved != 1 {
				t.Errorf("with a %s, and room %t, the item is saved %d times", name, hasRoom, saved)
			}
			e.set("k", 1, farExpiry) // the follower has not seen the item expire
		}
	}
}
