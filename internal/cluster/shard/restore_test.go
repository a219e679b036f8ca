package shard

import (
	"math/rand/v2"
	"testing"

	"weensydb/internal/base/slot"
)

func TestAssignFillsShardsEvenly(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	capacities := [MaxShards]int64{0: 1 << 30, 2: 2 << 30, 5: 1 << 30}
	var owners [slot.Count]uint8
	for s := range owners {
		owners[s] = []uint8{0, 2, 5}[3*s/slot.Count]
	}
	sizes := make([]int64, slot.Count)
	for s := range sizes {
		sizes[s] = random.Int64N(10 << 10)
	}
	if assign(owners, sizes, capacities) != owners {
		t.Error("slots move for a small backup")
	}
	for s := range sizes {
		sizes[s] = random.Int64N(300 << 10)
	}
	for s := range 8 { // tags, all on shard 0
		sizes[s] = 200 << 20
	}
	var filled [MaxShards]int64
	wanted, runs := assign(owners, sizes, capacities), 0
	for s, owner := range wanted {
		filled[owner] += sizes[s]
	}
	for range (&Catalog{Owners: wanted}).runs {
		runs++
	}
	for id, bytes := range filled {
		if bytes > capacities[id]/100*99 {
			t.Errorf("shard %d gets %d of %d bytes", id, bytes, capacities[id])
		}
	}
	if wanted[0] != 0 || runs > 50 {
		t.Errorf("slot 0 is on shard %d, and the catalog has %d runs", wanted[0], runs)
	}
}
