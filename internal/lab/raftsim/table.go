package raftsim

import (
	"math"
	"sync"

	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

const memory = 64 << 20

// arenas holds the empty arenas. Mapping a new one costs as much as a whole run. A sync.Pool would
// drop them without unmapping their memory.
var arenas struct {
	sync.Mutex
	free []*store.Arena
}

// A table is a Table whose arena is reused.
type table struct {
	*store.Table
	arena     *store.Arena
	exactFrom uint64 // see snapshot
}

// hash puts all keys into two stripes, which keeps snapshots and sweeps short.
type hash struct{}

func (hash) Hash(key []byte) uint64 {
	return uint64(key[0])*0x9e3779b97f4a7c15&^0xff | uint64(key[0]&1)
}

func loadTable(s *snapshot, log store.Log) (*table, error) {
	t := &table{exactFrom: s.exactFrom}
	arenas.Lock()
	if last := len(arenas.free) - 1; last >= 0 {
		t.arena, arenas.free = arenas.free[last], arenas.free[:last]
	} else {
		t.arena = store.NewArena(memory, 0)
	}
	arenas.Unlock()
	t.Table = store.New(store.Options{
		Log: log, Arena: t.arena, MaxItemSize: 1 << 10, Hash: hash{},
		Mailboxes: &lock.Options{MaxMessages: mailboxSize, MaxBytes: 1 << 10},
	})
	t.Table.SetShortTouches(true)
	if err := store.Items(s.items, t.Restore); err != nil {
		return t, err
	}
	return t, t.Resume(s.checkpoint.Image)
}

func (t *table) sweep(now int64) { t.Sweep(now, store.Buckets, math.MaxInt) }

// free empties the arena with a flush. No snapshot is in progress.
func (t *table) free() {
	flush := store.Record{Effects: []store.Effect{{Kind: store.FlushIt}}}
	err := t.Apply(1<<48-1, flush.AppendTo(nil))
	if t.sweep(0); err != nil || t.arena.Used() > 0 {
		t.arena.Close()
		return
	}
	arenas.Lock()
	defer arenas.Unlock()
	arenas.free = append(arenas.free, t.arena)
}

type digest struct {
	sum  uint64
	node uint64
}

// compare checks the Table, which holds the entries up to index and nothing else, against all
// that were at the same position and clock.
func (n *node) compare(index uint64) {
	if lost := n.table.Table.TakeLostTouches(); lost > 0 {
		n.run.fail(violated(EqualDigests, "node %d has applied %d touches of missing items", n.disk.id, lost))
	}
	if n.capture != nil || index < n.table.exactFrom {
		return
	}
	sum, at := group.Digest(n.table.Table)
	key := [2]uint64{at.Position, uint64(at.Clock)}
	switch first, ok := n.run.digests[key]; {
	case !ok:
		n.run.digests[key] = digest{sum, n.disk.id}
	case first.sum != sum:
		n.run.fail(violated(EqualDigests, "nodes %d and %d differ at position %d", first.node, n.disk.id, at.Position))
	case first.node != n.disk.id:
		n.run.count("digests compared")
	}
}
