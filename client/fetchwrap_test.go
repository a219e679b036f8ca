package client_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil/dbtest"
)

func prefix(p string) func(string) string { return func(key string) string { return p + key } }

func hashed(p string) func(string) string {
	return func(key string) string { return fmt.Sprintf("%x.", sha256.Sum256([]byte(p+key))) }
}

// rewriting changes keys, and reverses values.
type rewriting struct {
	client.Cache
	key func(string) string
}

func reversed(value []byte) []byte {
	value = slices.Clone(value)
	slices.Reverse(value)
	return value
}

func (w rewriting) Get(ctx context.Context, key string) (client.Item, error) {
	item, err := w.Cache.Get(ctx, w.key(key))
	item.Key, item.Value = key, reversed(item.Value)
	return item, err
}

func (w rewriting) Set(ctx context.Context, key string, value []byte, options ...client.Option) error {
	return w.Cache.Set(ctx, w.key(key), reversed(value), options...)
}

func (w rewriting) Add(ctx context.Context, key string, value []byte, options ...client.Option) error {
	return w.Cache.Add(ctx, w.key(key), reversed(value), options...)
}

func (w rewriting) CompareAndSwap(ctx context.Context, item client.Item) error {
	item.Key, item.Value = w.key(item.Key), reversed(item.Value)
	return w.Cache.CompareAndSwap(ctx, item)
}

func (w rewriting) Delete(ctx context.Context, key string) error {
	return w.Cache.Delete(ctx, w.key(key))
}

func (w rewriting) Touch(ctx context.Context, key string, ttl time.Duration) error {
	return w.Cache.Touch(ctx, w.key(key), ttl)
}

// getting overrides only Get.
type getting struct {
	client.Cache
	get func(ctx context.Context, key string) (client.Item, error)
}

func (w getting) Get(ctx context.Context, key string) (client.Item, error) { return w.get(ctx, key) }

// versioned reads the prefix of its keys from the cache, under a key that ends like the test's.
func versioned(db client.Cache, tenant string) client.Cache {
	return getting{db, func(ctx context.Context, key string) (client.Item, error) {
		version, err := db.Get(ctx, tenant+"version:"+key)
		if err != nil {
			version.Value = []byte("0")
		}
		return db.Get(ctx, tenant+string(version.Value)+key)
	}}
}

func TestFetchKeepsTenantsApart(t *testing.T) {
	t.Parallel()
	server := startFleetServer(t, "127.0.0.1:0", nil)
	fleet, err := client.OpenFleet(client.Config{Addr: server.MemcacheAddr(), Timeout: longWait})
	must(t, err)
	defer fleet.Close()
	onlyGet := func(db client.Cache, rewrite func(string) string) client.Cache {
		return getting{db, func(ctx context.Context, key string) (client.Item, error) { return db.Get(ctx, rewrite(key)) }}
	}
	const neverCached = "hash in Get alone"
	wrappers := map[string]func(db client.Cache, tenant string) client.Cache{
		"prefix":              func(db client.Cache, tenant string) client.Cache { return rewriting{db, prefix(tenant)} },
		"hash":                func(db client.Cache, tenant string) client.Cache { return rewriting{db, hashed(tenant)} },
		"prefix in Get alone": func(db client.Cache, tenant string) client.Cache { return onlyGet(db, prefix(tenant)) },
		neverCached:           func(db client.Cache, tenant string) client.Cache { return onlyGet(db, hashed(tenant)) },
		"version":             versioned,
		"nested": func(db client.Cache, tenant string) client.Cache {
			return onlyGet(rewriting{db, prefix(tenant)}, prefix(""))
		},
	}
	for _, db := range []client.Cache{server, openClient(t, server.MemcacheAddr()), fleet} {
		for name, wrap := range wrappers {
			t.Run(fmt.Sprintf("%T/%s", db, name), func(t *testing.T) {
				a, b, plain := &fetchTest{T: t, db: wrap(db, "a:")}, &fetchTest{T: t, db: wrap(db, "b:")}, &fetchTest{T: t, db: db}
				plain.want("none", returning("none"))
				a.want("a1", func(context.Context) (string, error) {
					b.want("b1", returning("b1")) // it does not wait for the other tenant's load
					return "a1", nil
				})
				if name == neverCached {
					a.want("a2", returning("a2"))
				} else {
					a.want("a1", failing)
					b.want("b1", failing)
				}
				plain.want("none", failing)
			})
		}
	}
}

// A wrapper that leaves keys alone changes neither the requests nor what other clients see.
func TestFetchThroughEmbedding(t *testing.T) {
	t.Parallel()
	j := new(journal)
	db := dbtest.Open(t, weensydb.Config{Cache: true, Memcache: []string{"127.0.0.1:0"}, Hook: j})
	f := &fetchTest{T: t, db: struct{ *weensydb.DB }{db}}
	f.want("old", returning("old"))
	j.want(t, "Fetch "+t.Name()+": <nil>", "FetchStore "+t.Name()+": <nil>")
	tellAt(t, db.MemcacheAddr(), "md "+t.Name()+" I\r\n")
	f.reload()
}

// readThrough passes itself to Fetch, which a program for version 0.3.0 may do.
type readThrough struct {
	client.Cache
	loads *int
}

func (w readThrough) Get(ctx context.Context, key string) (client.Item, error) {
	value, err := client.Fetch(ctx, w, key, 0, func(context.Context) ([]byte, error) {
		*w.loads++
		return []byte("value"), nil
	}, client.LoadIfDown(0))
	return client.Item{Key: key, Value: value}, err
}

func TestFetchInTheGetOfItsWrapper(t *testing.T) {
	t.Parallel()
	w := readThrough{dbtest.Open(t, weensydb.Config{Cache: true}), new(int)}
	for range 2 {
		if item, err := w.Get(t.Context(), "key"); err != nil || string(item.Value) != "value" || *w.loads != 1 {
			t.Errorf("got %q, %v after %d loads", item.Value, err, *w.loads)
		}
	}
}

func TestInterfacesNameNoInternalType(t *testing.T) {
	for _, i := range []reflect.Type{reflect.TypeFor[client.Database](), reflect.TypeFor[client.Coordinator]()} {
		for method := range i.Methods() {
			for _, part := range slices.AppendSeq(slices.Collect(method.Type.Ins()), method.Type.Outs()) {
				if part.Kind() == reflect.Pointer || part.Kind() == reflect.Slice {
					part = part.Elem()
				}
				if strings.Contains(part.PkgPath(), "/internal/") {
					t.Errorf("%v.%s uses %v", i, method.Name, part)
				}
			}
		}
	}
}

func TestFetchLoadIfDown(t *testing.T) {
	t.Parallel()
	server, j := startFleetServer(t, "127.0.0.1:0", nil), new(journal)
	f := &fetchTest{T: t, db: openClient(t, server.MemcacheAddr())}
	f.options = []client.FetchOption{client.LoadIfDown(10 * time.Millisecond), client.WithHook(j)}
	mustMatch(t, errOf(client.Fetch(t.Context(), f.db, "bad key", 0, returning("a"), client.LoadIfDown(0))), client.ErrKey)
	must(t, server.Close())
	f.want("a", returning("a"))
	if len(*j) != 2 || !strings.HasPrefix((*j)[0], "FetchError") || !strings.HasPrefix((*j)[1], "FetchMiss") {
		t.Errorf("the hook saw %q", *j)
	}
	mustMatch(t, errOf(f.fetch(t.Context(), failing)), errors.ErrUnsupported)
}
