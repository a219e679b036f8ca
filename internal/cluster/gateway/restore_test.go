package gateway

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"weensydb/internal/cluster/shard"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil/kindtest"
)

func TestRestoreRejectsEveryKindThatItIsNotSent(t *testing.T) {
	kindtest.CheckRejections(t, func(t *testing.T, r *store.Record) error {
		g := &Gateway{life: t.Context()}
		g.view.Store(new(view))
		return (&Loader{gateway: g}).Load(t.Context(), store.AppendItem(nil, 1, r))
	})
}

func TestDivideKeepsEachItemOnce(t *testing.T) {
	c := &shard.Catalog{Shards: make([]shard.Shard, 3)}
	for s := range c.Owners {
		c.Owners[s] = uint8(s % len(c.Shards))
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		var block []byte
		var want [shard.MaxShards][]byte
		others := 0
		for position := range random.Uint64N(8) {
			e := store.Annotation(fmt.Sprint(random.Int()), make([]byte, random.IntN(200)))
			r := &store.Record{Effects: []store.Effect{e}}
			if id := c.Owner(e.Key); random.IntN(5) > 0 {
				r.Effects[0].Kind = store.Put
				want[id] = store.AppendItem(want[id], position, r)
			} else {
				others++
			}
			block = store.AppendItem(block, position, r)
		}
		visit := func(*store.Record) error {
			others--
			return nil
		}
		if got, err := divide(c, block, visit); err != nil || others != 0 || !reflect.DeepEqual(got.parts, want) {
			t.Fatalf("%q is divided wrongly, with %v and %d records missed", block, err, others)
		}
		if _, err := divide(c, append(block, 1), visit); err != store.ErrRecord {
			t.Fatalf("a truncated block gives %v", err)
		}
	}
}
