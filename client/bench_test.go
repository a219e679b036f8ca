package client_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil/dbtest"
)

// benchClient is a client of a cache in this process, with an item of 100 bytes.
func benchClient(b *testing.B) *client.Client {
	server := dbtest.Open(b, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Cache: true, Memory: 64 << 20})
	db := openClient(b, server.MemcacheAddr())
	must(b, db.Set(b.Context(), "key", make([]byte, 100)))
	return db
}

// BenchmarkClient is what an operation takes, when 1 goroutine and when 100 share the
// connections. What is allocated includes the server's part, which is nothing.
func BenchmarkClient(b *testing.B) {
	value := make([]byte, 100)
	for _, op := range []struct {
		name string
		do   func(ctx context.Context, db *client.Client) error
	}{
		{"Get", func(ctx context.Context, db *client.Client) error { _, err := db.Get(ctx, "key"); return err }},
		{"Set", func(ctx context.Context, db *client.Client) error { return db.Set(ctx, "key", value) }},
		{"Update", func(ctx context.Context, db *client.Client) error {
			return db.Update(ctx, []string{"key"}, func(tx *client.Tx) error { return tx.Set("key", value) })
		}},
	} {
		for _, callers := range []int{1, 100} {
			b.Run(fmt.Sprintf("%s/callers=%d", op.name, callers), func(b *testing.B) {
				db := benchClient(b)
				together(b, callers, func(int) error { return op.do(b.Context(), db) })
			})
		}
	}
}

// BenchmarkList compares listings with a GetMulti of the same items.
func BenchmarkList(b *testing.B) {
	db, values, keys := benchClient(b), map[string][]byte{}, []string{}
	for i := range 20_000 {
		keys = append(keys, fmt.Sprintf("user:%06d", i))
		values[keys[i]] = make([]byte, 100)
	}
	must(b, db.SetMulti(b.Context(), values))
	for _, n := range []int{20, len(keys)} {
		b.Run(fmt.Sprint("List/", n), func(b *testing.B) {
			together(b, 16, func(int) (err error) {
				for _, err = range db.List(b.Context(), client.Range{Prefix: "user:", Limit: n}) {
				}
				return err
			})
		})
		b.Run(fmt.Sprint("GetMulti/", n), func(b *testing.B) {
			together(b, 16, func(int) error {
				_, err := db.GetMulti(b.Context(), keys[:n]...)
				return err
			})
		})
	}
}

// together makes b.N calls of do, by so many goroutines, each with its number.
func together(b *testing.B, callers int, do func(caller int) error) {
	b.ReportAllocs()
	b.ResetTimer()
	var left atomic.Int64
	left.Store(int64(b.N))
	var done sync.WaitGroup
	for caller := range callers {
		done.Go(func() {
			for left.Add(-1) >= 0 {
				if err := do(caller); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	done.Wait()
}

// BenchmarkLock is a Lock and its Unlock, each synced to disk: of a lock that nobody else
// wants, and of one that all want.
func BenchmarkLock(b *testing.B) {
	for _, shared := range []bool{false, true} {
		for _, callers := range []int{1, 64} {
			b.Run(fmt.Sprintf("shared=%v/callers=%d", shared, callers), func(b *testing.B) {
				server := dbtest.Open(b, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Dir: b.TempDir()})
				db := openClient(b, server.MemcacheAddr())
				together(b, callers, func(caller int) error {
					name := "all"
					if !shared {
						name = fmt.Sprint(caller)
					}
					g, err := db.Mutex(name).Lock(b.Context())
					if err != nil {
						return err
					}
					return g.Unlock(b.Context())
				})
			})
		}
	}
}

// BenchmarkSetMulti stores 2,000 items with fsyncs, together and one at a time.
func BenchmarkSetMulti(b *testing.B) {
	server := dbtest.Open(b, weensydb.Config{Dir: b.TempDir(), Memcache: []string{"127.0.0.1:0"}})
	values, _ := numbered("k", 2000)
	for name, db := range map[string]database{"embedded": server, "network": openClient(b, server.MemcacheAddr()), "once": openOnce(b, server.MemcacheAddr())} {
		b.Run(name+"/SetMulti", func(b *testing.B) {
			for b.Loop() {
				must(b, db.SetMulti(b.Context(), values))
			}
		})
		b.Run(name+"/Set", func(b *testing.B) {
			for b.Loop() {
				for key, value := range values {
					must(b, db.Set(b.Context(), key, value))
				}
			}
		})
	}
}
