//go:build linux

package main

import (
	"context"
	"errors"
	"math"
	"path/filepath"
	"time"
	"unsafe"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/dgraph-io/badger/v4"
	badgeroptions "github.com/dgraph-io/badger/v4/options"
	"github.com/maypok86/otter/v2"
	"github.com/tidwall/buntdb"
	"go.etcd.io/bbolt"

	"weensydb"
)

// A store is an open database or cache. Values are copied in both directions.
type store struct {
	get   func(key string) ([]byte, error)
	set   func(key string, value []byte) error // durable when it returns, except in a cache
	close func() error

	// list visits the n items after a key, or before it in reverse. Caches lack it.
	list func(from string, n int, reverse bool, visit func(key string, value []byte)) error

	// setTogether, if not nil, replaces set when there are many writers.
	setTogether func(key string, value []byte) error

	// load, if not nil, stores many items at once. It only shortens the preparation.
	load func(items []item) error
}

// A candidate is a library in its fastest configuration that fsyncs every write, or a cache.
type candidate struct {
	name   string
	module string // of a peer
	cache  bool
	open   func(dir string, items int) (*store, error)
}

// candidates begins with WeensyDB in both modes.
var candidates = []candidate{
	{"WeensyDB", "", false, openDurable},
	{"WeensyDB", "", true, openCache},
	{"Pebble", "github.com/cockroachdb/pebble/v2", false, pebbleWith(4 << 20)},
	{"Pebble with large memtables", "github.com/cockroachdb/pebble/v2", false, pebbleWith(64 << 20)},
	{"Badger", "github.com/dgraph-io/badger/v4", false, openBadger},
	{"bbolt", "go.etcd.io/bbolt", false, openBolt},
	{"BuntDB", "github.com/tidwall/buntdb", false, openBunt},
	{"Otter", "github.com/maypok86/otter/v2", true, otterFor(1.5)},
	{"Otter under half full", "github.com/maypok86/otter/v2", true, otterFor(3)},
}

// memoryFor returns a limit within which every store keeps all items in memory.
func memoryFor(items int) int64 { return 64<<20 + int64(items)*3*(keySize+valueSize) }

// keyBytes spares the peers that take a slice a conversion. None of them changes a key.
func keyBytes(key string) []byte { return unsafe.Slice(unsafe.StringData(key), len(key)) }

func openDurable(dir string, items int) (*store, error) {
	return openWeensy(weensydb.Config{Dir: dir, Memory: memoryFor(items)})
}

func openCache(_ string, items int) (*store, error) {
	return openWeensy(weensydb.Config{Cache: true, Memory: memoryFor(items)})
}

func openWeensy(c weensydb.Config) (*store, error) {
	db, err := weensydb.Open(c)
	if err != nil {
		return nil, err
	}
	ctx := context.Background()
	return &store{
		get: func(key string) ([]byte, error) {
			item, err := db.Get(ctx, key)
			return item.Value, err
		},
		list: func(from string, n int, reverse bool, visit func(string, []byte)) error {
			r := weensydb.Range{After: from, Limit: n}
			if reverse {
				r = weensydb.Range{Before: from, Limit: n, Reverse: true}
			}
			for item, err := range db.List(ctx, r) {
				if err != nil {
					return err
				}
				visit(item.Key, item.Value)
			}
			return nil
		},
		set:   func(key string, value []byte) error { return db.Set(ctx, key, value) },
		close: db.Close,
	}, nil
}

// quietPebble drops Pebble's informational messages.
type quietPebble struct{ pebble.Logger }

func (quietPebble) Infof(string, ...any) {}

// pebbleWith opens Pebble with memtables of a size. Large ones need fewer compactions. Small ones, which are the
// default, begin sooner to reuse log files, whose fsync is faster.
func pebbleWith(memTable uint64) func(string, int) (*store, error) {
	return func(dir string, items int) (*store, error) { return openPebble(dir, items, memTable) }
}

func openPebble(dir string, items int, memTable uint64) (*store, error) {
	o := &pebble.Options{
		MemTableSize:       memTable,
		CacheSize:          memoryFor(items),
		FormatMajorVersion: pebble.FormatNewest,
		Logger:             quietPebble{pebble.DefaultLogger},
	}
	o.Levels[0].FilterPolicy = bloom.FilterPolicy(10) // the other levels inherit it
	o.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionNone })
	db, err := pebble.Open(dir, o)
	if err != nil {
		return nil, err
	}
	return &store{
		get: func(key string) ([]byte, error) {
			value, closer, err := db.Get(keyBytes(key))
			if err != nil {
				return nil, err
			}
			value = clone(value)
			return value, closer.Close()
		},
		list: func(from string, n int, reverse bool, visit func(string, []byte)) error {
			it, err := db.NewIter(nil)
			if err != nil {
				return err
			}
			step := it.Next
			if reverse {
				step = it.Prev
			}
			var found bool
			if reverse { // a change of direction would cost a second seek
				found = it.SeekLT(keyBytes(from))
			} else {
				found = it.SeekGE(keyBytes(from)) && it.Next()
			}
			for ; found; found = n > 0 && step() {
				visit(string(it.Key()), clone(it.Value()))
				n--
			}
			return it.Close()
		},
		set: func(key string, value []byte) error { return db.Set(keyBytes(key), value, pebble.Sync) },
		load: func(items []item) error {
			batch := db.NewBatch()
			defer batch.Close()
			err := each(items, func(key, value []byte) error { return batch.Set(key, value, nil) })
			return errors.Join(err, batch.Commit(pebble.Sync))
		},
		close: db.Close,
	}, nil
}

// openBadger has no block cache, as Badger recommends for tables that are not compressed. In the managed mode,
// the caller supplies the timestamps, and reads need no shared state.
func openBadger(dir string, _ int) (*store, error) {
	o := badger.DefaultOptions(dir).WithSyncWrites(true).WithDetectConflicts(false).WithMetricsEnabled(false)
	db, err := badger.OpenManaged(o.WithCompression(badgeroptions.None).WithBlockCacheSize(0).WithLogger(nil))
	if err != nil {
		return nil, err
	}
	put := func(items ...item) error {
		tx := db.NewTransactionAt(math.MaxUint64, true)
		defer tx.Discard()
		if err := each(items, tx.Set); err != nil {
			return err
		}
		return tx.CommitAt(uint64(time.Now().UnixNano()), nil)
	}
	return &store{
		get: func(key string) ([]byte, error) {
			tx := db.NewTransactionAt(math.MaxUint64, false)
			defer tx.Discard()
			item, err := tx.Get(keyBytes(key))
			if err != nil {
				return nil, err
			}
			return item.ValueCopy(nil)
		},
		list: func(from string, n int, reverse bool, visit func(string, []byte)) error {
			tx := db.NewTransactionAt(math.MaxUint64, false)
			defer tx.Discard()
			it := tx.NewIterator(badger.IteratorOptions{Reverse: reverse})
			defer it.Close()
			it.Seek(keyBytes(from))
			for it.Next(); n > 0 && it.Valid(); it.Next() {
				value, err := it.Item().ValueCopy(nil)
				if err != nil {
					return err
				}
				visit(string(it.Item().Key()), value)
				n--
			}
			return nil
		},
		set:   func(key string, value []byte) error { return put(item{key, value}) },
		load:  func(items []item) error { return put(items...) },
		close: db.Close,
	}, nil
}

func openBolt(dir string, items int) (*store, error) {
	o := &bbolt.Options{
		NoFreelistSync: true, FreelistType: bbolt.FreelistMapType, NoStatistics: true,
		InitialMmapSize: int(memoryFor(items)),
	}
	db, err := bbolt.Open(filepath.Join(dir, "bolt.db"), 0o600, o)
	if err != nil {
		return nil, err
	}
	db.MaxBatchSize, db.MaxBatchDelay = many, time.Millisecond // a batch starts once it has all writers
	bucket := []byte("items")
	put := func(items ...item) func(*bbolt.Tx) error {
		return func(tx *bbolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists(bucket)
			if err != nil {
				return err
			}
			b.FillPercent = 1 // no workload inserts keys in the middle
			return each(items, b.Put)
		}
	}
	return &store{
		get: func(key string) (value []byte, err error) {
			err = db.View(func(tx *bbolt.Tx) error {
				value = clone(tx.Bucket(bucket).Get(keyBytes(key)))
				return nil
			})
			return value, err
		},
		list: func(from string, n int, reverse bool, visit func(string, []byte)) error {
			return db.View(func(tx *bbolt.Tx) error {
				c := tx.Bucket(bucket).Cursor()
				step := c.Next
				if reverse {
					step = c.Prev
				}
				for c.Seek(keyBytes(from)); n > 0; n-- {
					key, value := step()
					if key == nil {
						break
					}
					visit(string(key), clone(value))
				}
				return nil
			})
		},
		set:         func(key string, value []byte) error { return db.Update(put(item{key, value})) },
		setTogether: func(key string, value []byte) error { return db.Batch(put(item{key, value})) },
		load:        func(items []item) error { return db.Update(put(items...)) },
		close:       db.Close,
	}, nil
}

func openBunt(dir string, _ int) (*store, error) {
	db, err := buntdb.Open(filepath.Join(dir, "bunt.db"))
	if err != nil {
		return nil, err
	}
	var config buntdb.Config
	err = db.ReadConfig(&config)
	config.SyncPolicy = buntdb.Always
	if err = errors.Join(err, db.SetConfig(config)); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	put := func(items ...item) error {
		return db.Update(func(tx *buntdb.Tx) error {
			for _, it := range items {
				if _, _, err := tx.Set(it.key, string(it.value), nil); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return &store{
		get: func(key string) (value []byte, err error) {
			err = db.View(func(tx *buntdb.Tx) error {
				text, err := tx.Get(key)
				value = []byte(text)
				return err
			})
			return value, err
		},
		list: func(from string, n int, reverse bool, visit func(string, []byte)) error {
			return db.View(func(tx *buntdb.Tx) error {
				walk := tx.AscendGreaterOrEqual
				if reverse {
					walk = tx.DescendLessOrEqual
				}
				return walk("", from, func(key, text string) bool {
					if key != from {
						visit(key, clone(keyBytes(text)))
						n--
					}
					return n > 0
				})
			})
		},
		set:   func(key string, value []byte) error { return put(item{key, value}) },
		load:  func(items []item) error { return put(items...) },
		close: db.Close,
	}, nil
}

// otterFor opens Otter with room for a multiple of the items. Otter is faster until it is half full, because only
// then does it begin to record reads for its eviction policy.
func otterFor(room float64) func(string, int) (*store, error) {
	return func(_ string, items int) (*store, error) { return openOtter(int(room * float64(items))) }
}

// openOtter enables neither expiry nor statistics.
func openOtter(capacity int) (*store, error) {
	cache, err := otter.New(&otter.Options[string, []byte]{MaximumSize: capacity})
	if err != nil {
		return nil, err
	}
	return &store{
		get: func(key string) ([]byte, error) {
			value, _ := cache.GetIfPresent(key) // the caller detects a miss
			return clone(value), nil
		},
		set: func(key string, value []byte) error {
			cache.Set(key, clone(value))
			return nil
		},
		close: func() error {
			cache.StopAllGoroutines()
			return nil
		},
	}, nil
}

// clone is faster than bytes.Clone, which appends.
func clone(b []byte) []byte {
	c := make([]byte, len(b))
	copy(c, b)
	return c
}

func each(items []item, put func(key, value []byte) error) error {
	for _, it := range items {
		if err := put(keyBytes(it.key), it.value); err != nil {
			return err
		}
	}
	return nil
}
