package shardsim

import (
	"hash/crc32"
	"math"
	"sync"

	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// arenas holds the empty arenas, since mapping a new one costs as much as a whole run.
var arenas struct {
	sync.Mutex
	free []*store.Arena
}

type table struct {
	*store.Table
	arena *store.Arena
}

// hash puts all keys at the start of one stripe, which keeps scans short. Beyond a few keys, that is slow.
type hash struct{}

func (hash) Hash(key []byte) uint64 { return uint64(crc32.ChecksumIEEE(key)) << 24 }

func newTable(log store.Log) *table {
	t := new(table)
	arenas.Lock()
	if last := len(arenas.free) - 1; last >= 0 {
		t.arena, arenas.free = arenas.free[last], arenas.free[:last]
	} else {
		t.arena = store.NewArena(64<<20, 0)
	}
	arenas.Unlock()
	t.Table = store.New(store.Options{Log: log, Arena: t.arena, MaxItemSize: 1 << 10, Hash: hash{}, Mailboxes: new(lock.Options)})
	return t
}

// loadTable replays records, and optionally passes the state through a snapshot.
func loadTable(records []record, log store.Log, snapshot bool) *table {
	t := newTable(log)
	for _, r := range records {
		must(t.Apply(r.Position, r.data))
	}
	if !snapshot {
		return t
	}
	var block []byte
	image := t.Snapshot(0, store.Sink{Item: func(position uint64, r *store.Record) { block = store.AppendItem(block, position, r) }, Await: func() {}})
	t.free()
	t = newTable(log)
	must(store.Items(block, t.Restore))
	must(t.Resume(image))
	return t
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func (t *table) free() {
	must(t.Apply(1<<48-1, (&store.Record{Effects: []store.Effect{{Kind: store.FlushIt}}}).AppendTo(nil)))
	t.Sweep(0, store.Buckets, math.MaxInt)
	arenas.Lock()
	defer arenas.Unlock()
	arenas.free = append(arenas.free, t.arena)
}

// items returns the values that the shard owns, whatever promises there are.
func (t *term) items() map[string]string {
	var keys [][]byte
	t.table.Scan(0, 0, func(key []byte, _ *store.Item, _ int) { keys = append(keys, append([]byte(nil), key...)) })
	items := map[string]string{}
	for _, key := range keys {
		must(store.Items(t.table.Shard().Export(nil, key), func(_ uint64, data []byte) error {
			r, err := store.ParseRecord(data)
			items[string(key)] = string(r.Effects[0].AppendValue(nil))
			return err
		}))
	}
	return items
}
