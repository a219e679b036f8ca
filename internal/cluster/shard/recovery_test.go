package shard

import (
	"log/slog"
	"testing"

	"weensydb/internal/storage/store"
)

// A survivor's log may end with a catalog that was never committed, and whose version the lost members used again.
func TestRecoveryPrefersACommittedCatalog(t *testing.T) {
	other, survivor := newLone(t), newLone(t)
	uncommitted := *Stored(other.table)
	uncommitted.Owners[1] = 0
	survivor.table.Shard().Log(nil, store.Annotation(CatalogKey, uncommitted.Encode()))
	config := survivor.config
	config.Shard, config.Group, config.Logger = 0, 9, slog.New(slog.DiscardHandler)
	config.Send = func(_ Shard, m []byte, done func([]byte)) { done(other.Handle(m)) }
	config.Search = func(done func(*Catalog, string)) { done(nil, "") }
	l := NewLeader(config)
	defer l.Stop()
	for range 20 {
		l.Advance()
		survivor.elapsed += config.Wait / 100
	}
	if c := Stored(survivor.table); c.Shards[0].Group != 9 || c.Owners[1] != 1 {
		t.Errorf("the catalog has the shards %+v, and slot 1 is on shard %d", c.Shards, c.Owners[1])
	}
}
