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
	"weensydb/internal/testutil"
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

// versioned reads the prefix of its keys from the cache. On a miss, it creates it or uses a default.
func versioned(db client.Cache, tenant string, perKey, create bool) client.Cache {
	return getting{db, func(ctx context.Context, key string) (client.Item, error) {
		name := tenant + "version"
		if perKey {
			name += key
		}
		if _, err := db.Get(ctx, name); err != nil && create {
			if _, err := db.IncrementOrAdd(ctx, name, 0, 1, 0); err != nil {
				return client.Item{}, err
			}
		}
		return db.Get(ctx, tenant+"1"+key)
	}}
}

func onlyGet(db client.Cache, rewrite func(string) string) client.Cache {
	return getting{db, func(ctx context.Context, key string) (client.Item, error) { return db.Get(ctx, rewrite(key)) }}
}

// fallback reads from first, and after a miss from second. It writes to db.
func fallback(db, first, second client.Cache) client.Cache {
	return getting{db, func(ctx context.Context, key string) (client.Item, error) {
		if item, err := first.Get(ctx, key); err == nil {
			return item, nil
		}
		return second.Get(ctx, key)
	}}
}

// bothKeys reads the tenant's key and the unchanged one with GetMulti.
func bothKeys(db client.Cache, tenant string) client.Cache {
	return getting{db, func(ctx context.Context, key string) (client.Item, error) {
		items, err := db.GetMulti(ctx, tenant+key, key)
		for _, key := range []string{tenant + key, key} {
			if item, ok := items[key]; ok || err != nil {
				return item, err
			}
		}
		return client.Item{}, client.ErrNotFound
	}}
}

// detached drops the context in Get.
func detached(db client.Cache) client.Cache {
	return getting{db, func(_ context.Context, key string) (client.Item, error) { return db.Get(context.Background(), key) }}
}

func TestFetchKeepsTenantsApart(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	server := startFleetServer(t, "127.0.0.1:0", nil)
	fleet, err := client.OpenFleet(client.Config{Addr: server.MemcacheAddr(), Timeout: longWait})
	must(t, err)
	defer fleet.Close()
	for _, db := range []client.Cache{server, openClient(t, server.MemcacheAddr()), fleet} {
		own := ownCache(t)
		own.cached = true
		plainFirst := layer{name: "unchanged key first", wrap: func(db client.Cache, tenant string) client.Cache {
			return fallback(db, db, prefixedInGet(db, tenant))
		}}
		for _, l := range append([]layer{own, plainFirst, {name: "both keys at once", wrap: bothKeys}}, layers...) {
			if l.neutral {
				continue
			}
			t.Run(fmt.Sprintf("%T/%s", db, l.name), func(t *testing.T) {
				wrap := func(tenant string) client.Cache { return l.wrap(db, tenant) }
				j := new(journal)
				a, b := &fetchTest{T: t, db: wrap("a:"), options: []client.FetchOption{client.WithHook(j)}}, &fetchTest{T: t, db: wrap("b:")}
				a.want("a1", func(context.Context) (string, error) {
					b.want("b1", returning("b1")) // it does not wait for the other tenant's load
					return "a1", nil
				})
				uncached := !l.cached
				if strings.HasPrefix((*j)[0], "FetchError") != uncached {
					t.Errorf("the hook saw %q", *j)
				}
				if uncached {
					a.want("a2", returning("a2"))
				} else {
					a.want("a1", failing)
					b.want("b1", failing)
				}
				if items, err := db.GetMulti(t.Context(), t.Name(), "default:"+t.Name(), "a:version", "a:missing"); len(items) > 0 || err != nil {
					t.Errorf("Fetch has written %v, %v", items, err)
				}
			})
		}
	}
}

func TestFetchLeavesOtherKeysAlone(t *testing.T) {
	t.Parallel()
	db, ctx := dbtest.Open(t, weensydb.Config{Cache: true}), t.Context()
	tomb := &fetchTest{T: t, db: getting{db, func(ctx context.Context, key string) (client.Item, error) {
		item, err := db.Get(ctx, key)
		if _, missing := db.Get(ctx, "tomb:"+key); missing == nil {
			return client.Item{}, client.ErrNotFound
		}
		return item, err
	}}}
	tomb.want("a", returning("a"))
	must(t, db.Add(ctx, "tomb:"+t.Name(), []byte(`"tomb"`)))
	tomb.want("b", returning("b"))

	// A shared value is neither reloaded nor removed for one tenant.
	shared := onlyGet(db, prefix("default:"))
	for _, wrapper := range []client.Cache{fallback(db, onlyGet(db, prefix("a:")), shared), shared, detached(shared)} {
		for _, value := range []string{`"shared"`, "{"} {
			must(t, db.Set(ctx, "default:k", []byte(value), client.TTL(30*time.Minute)))
			must(t, errOf(client.Fetch(ctx, wrapper, "k", 0, returning("a"), client.ServeStale(time.Hour), client.LoadIfUndecodable())))
			if item, err := db.Get(ctx, "default:k"); string(item.Value) != value {
				t.Errorf("the shared item is %q, %v, want %q", item.Value, err, value)
			}
		}
	}
	must(t, db.Set(ctx, t.Name(), []byte(`"shared"`), client.TTL(30*time.Minute)))
	stale := []client.FetchOption{client.ServeStale(time.Hour)}
	(&fetchTest{T: t, db: fallback(db, prefixedInGet(db, "a:"), db), options: stale}).want("a", returning("a"))
	(&fetchTest{T: t, db: db}).want("shared", failing)
}

const seal = "sealed:"

var errUnsealed = errors.New("cannot decrypt")

// sealing stands for a wrapper that encrypts in Set. Its Get rejects other values.
func sealing(db client.Cache) client.Cache {
	return getting{db, func(ctx context.Context, key string) (client.Item, error) {
		item, err := db.Get(ctx, key)
		value, ok := strings.CutPrefix(string(item.Value), seal)
		if item.Value = []byte(value); err == nil && !ok {
			return client.Item{}, errUnsealed
		}
		return item, err
	}}
}

// sealed completes sealing.
type sealed struct{ client.Cache }

func (w sealed) Add(ctx context.Context, key string, value []byte, options ...client.Option) error {
	return w.Cache.Add(ctx, key, append([]byte(seal), value...), options...)
}

func (w sealed) CompareAndSwap(ctx context.Context, item client.Item) error {
	item.Value = append([]byte(seal), item.Value...)
	return w.Cache.CompareAndSwap(ctx, item)
}

func TestFetchOfARejectedItem(t *testing.T) {
	t.Parallel()
	db := dbtest.Open(t, weensydb.Config{Cache: true})
	partial, complete := &fetchTest{T: t, db: sealing(db)}, &fetchTest{T: t, db: sealed{sealing(db)}}
	partial.want("plain", returning("plain"))
	mustMatch(t, errOf(db.Get(t.Context(), t.Name())), client.ErrNotFound)
	complete.want("new", returning("new"))
	complete.want("new", failing)
	partial.want("new", failing)
	must(t, db.Set(t.Context(), t.Name(), []byte(`"forged"`)))
	complete.want("loaded", returning("loaded"))
}

// swapping overrides only CompareAndSwap.
type swapping struct {
	client.Cache
	swap func(context.Context, client.Item) error
}

func (w swapping) CompareAndSwap(ctx context.Context, item client.Item) error {
	return w.swap(ctx, item)
}

// A wrapper that cannot replace the placeholder must not make the next caller wait for it.
func TestFetchLeavesNoPlaceholder(t *testing.T) {
	t.Parallel()
	db := dbtest.Open(t, weensydb.Config{Cache: true})
	for _, wrapper := range []client.Cache{
		swapping{prefixed(db, "a:"), db.CompareAndSwap},
		swapping{prefixedInGet(db, "a:"), prefixed(db, "a:").CompareAndSwap},
		swapping{db, func(context.Context, client.Item) error { return nil }},
		swapping{db, func(context.Context, client.Item) error { return errors.ErrUnsupported }},
		getting{db, func(ctx context.Context, key string) (client.Item, error) {
			item, err := db.Get(ctx, key)
			return client.Item{Value: item.Value, CAS: item.CAS + 100}, err
		}},
	} {
		(&fetchTest{T: t, db: wrapper}).want("a", returning("a"))
		for item, err := range db.All(t.Context(), "") {
			t.Fatalf("%+v has left %+v, %v", wrapper, item, err)
		}
	}
}

func TestFetchThroughAWrapperWithFlags(t *testing.T) {
	t.Parallel()
	db := dbtest.Open(t, weensydb.Config{Cache: true})
	f := &fetchTest{T: t, db: getting{db, func(ctx context.Context, key string) (client.Item, error) {
		item, err := db.Get(ctx, key)
		if item.Flags&0xffff != 0 {
			err = errors.New("cannot decompress")
		}
		return item, err
	}}}
	f.want("a", returning("a"))
	f.want("a", failing)

	// It also waits for a placeholder that it cannot read.
	must(t, db.Delete(t.Context(), t.Name()))
	(&fetchTest{T: t, db: struct{ client.Cache }{db}}).want("b", func(ctx context.Context) (string, error) {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Millisecond)
		defer cancel()
		mustMatch(t, errOf(f.fetch(ctx, failing)), context.DeadlineExceeded)
		return "b", nil
	})
}

// A waiter's Add can succeed although its Get has never missed, and so has never read the tenant's key.
func TestFetchAfterAnotherCallersPlaceholder(t *testing.T) {
	t.Parallel()
	db, gets := dbtest.Open(t, weensydb.Config{Cache: true}), 0
	must(t, db.Set(t.Context(), t.Name(), nil, client.TTL(30*time.Minute)))
	shared := getting{db, func(ctx context.Context, key string) (client.Item, error) {
		if gets++; gets == 2 {
			defer db.Delete(ctx, key)
		}
		return db.Get(ctx, key)
	}}
	(&fetchTest{T: t, db: fallback(db, shared, prefixedInGet(db, "a:"))}).want("a", returning("a"))
	mustMatch(t, errOf(db.Get(t.Context(), t.Name())), client.ErrNotFound)

	// Without a tenant's key, the waiter's value is cached.
	gets = 0
	must(t, db.Set(t.Context(), t.Name(), nil, client.TTL(30*time.Minute)))
	(&fetchTest{T: t, db: shared}).want("b", returning("b"))
	(&fetchTest{T: t, db: db}).want("b", failing)
}

// Callers with and without wrappers wait for each other's placeholders.
func TestFetchThroughNestedWrappers(t *testing.T) {
	t.Parallel()
	db := dbtest.Open(t, weensydb.Config{Cache: true})
	caches := []client.Cache{db, struct{ client.Cache }{db}, prefixed(prefixed(db, ""), "")}
	for i, first := range caches {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			(&fetchTest{T: t, db: first}).want("a", func(context.Context) (string, error) {
				for _, second := range caches {
					ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
					defer cancel()
					mustMatch(t, errOf((&fetchTest{T: t, db: second}).fetch(ctx, failing)), context.DeadlineExceeded)
				}
				return "a", nil
			})
			for _, second := range caches {
				(&fetchTest{T: t, db: second}).want("a", failing)
			}
		})
	}
}

// A wrapper that overrides nothing is used through its methods too, and reloads an invalidated item.
func TestFetchThroughEmbedding(t *testing.T) {
	t.Parallel()
	j := new(journal)
	db := dbtest.Open(t, weensydb.Config{Cache: true, Memcache: []string{"127.0.0.1:0"}, Hook: j})
	f := &fetchTest{T: t, db: struct{ *weensydb.DB }{db}}
	f.want("old", returning("old"))
	if len(*j) != 4 || !strings.HasPrefix((*j)[3], "CompareAndSwap") {
		t.Errorf("the hook saw %q", *j)
	}
	tellAt(t, db.MemcacheAddr(), "md "+t.Name()+" I\r\n")
	f.reload()
}

// readThrough is a wrapper whose Get passes the wrapper itself to Fetch.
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
	for i := range 2 {
		if item, err := w.Get(t.Context(), "key"); err != nil || string(item.Value) != "value" || *w.loads != i+1 {
			t.Errorf("got %q, %v after %d loads", item.Value, err, *w.loads)
		}
	}
}

// TestDatabaseNamesNoInternalType: other modules may implement Database, but not Coordinator.
func TestDatabaseNamesNoInternalType(t *testing.T) {
	aliases := []reflect.Type{reflect.TypeFor[client.RecacheRequest](), reflect.TypeFor[client.RecacheReply]()}
	for method := range reflect.TypeFor[client.Database]().Methods() {
		for _, part := range slices.AppendSeq(slices.Collect(method.Type.Ins()), method.Type.Outs()) {
			if part.Kind() == reflect.Pointer || part.Kind() == reflect.Slice {
				part = part.Elem()
			}
			if strings.Contains(part.PkgPath(), "/internal/") && !slices.Contains(aliases, part) {
				t.Errorf("%s uses %v", method.Name, part)
			}
		}
	}
}

func TestFetchLoadIfDown(t *testing.T) {
	t.Parallel()
	server, j := startFleetServer(t, "127.0.0.1:0", nil), new(journal)
	f := &fetchTest{T: t, db: openClient(t, server.MemcacheAddr())}
	f.options = []client.FetchOption{client.LoadIfDown(10 * time.Millisecond), client.WithHook(j)}
	mustMatch(t, errOf(client.Fetch(t.Context(), f.db, "", 0, returning("a"), client.LoadIfDown(0))), client.ErrKey)
	must(t, server.Close())
	f.want("a", returning("a"))
	if len(*j) != 2 || !strings.HasPrefix((*j)[0], "FetchError") || !strings.HasPrefix((*j)[1], "FetchMiss") {
		t.Errorf("the hook saw %q", *j)
	}
	mustMatch(t, errOf(f.fetch(t.Context(), failing)), errors.ErrUnsupported)

	noTenant := errors.New("no tenant")
	wrapper := getting{server, func(context.Context, string) (client.Item, error) { return client.Item{}, noTenant }}
	mustMatch(t, errOf(client.Fetch(t.Context(), wrapper, "k", 0, returning("a"), client.LoadIfDown(0))), noTenant)
	must(t, f.db.Close())
	mustMatch(t, errOf(f.fetch(t.Context(), returning("a"))), client.ErrClosed)
}

// remembering keeps the first item that it reads under each key, as an in-process cache does.
func remembering(db client.Cache) client.Cache {
	kept := map[string]client.Item{}
	return getting{db, func(ctx context.Context, key string) (client.Item, error) {
		if item, ok := kept[key]; ok {
			return item, nil
		}
		item, err := db.Get(ctx, key)
		if err == nil {
			kept[key] = item
		}
		return item, err
	}}
}

func TestFetchOfARememberedStaleItem(t *testing.T) {
	t.Parallel()
	db := dbtest.Open(t, weensydb.Config{Cache: true})
	must(t, db.Set(t.Context(), t.Name(), []byte(`"old"`), client.TTL(30*time.Minute)))
	f := &fetchTest{T: t, db: remembering(db), options: []client.FetchOption{client.ServeStale(time.Hour)}}
	f.want("new", returning("new"))
	f.want("newer", returning("newer")) // it learns that its copy is outdated
	f.want("old", failing)
}

// A waiter must not take over a placeholder that is about to expire, because its value could not be stored.
func TestFetchWaitsForAnExpiringPlaceholder(t *testing.T) {
	t.Parallel()
	db := dbtest.Open(t, weensydb.Config{Cache: true})
	must(t, db.Set(t.Context(), t.Name(), nil))
	clockOfAFake := time.Date(2000, 1, 1, 0, 0, 30, 0, time.UTC)
	for _, expiry := range []time.Time{time.Now(), clockOfAFake} {
		f := &fetchTest{T: t, db: getting{db, func(ctx context.Context, key string) (client.Item, error) {
			item, err := db.Get(ctx, key)
			item.Expiry = expiry
			return item, err
		}}}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		mustMatch(t, errOf(f.fetch(ctx, failing)), context.DeadlineExceeded)
		cancel()
	}
}

// A fake may keep a removed placeholder, and a wrapper may have shifted its expiry.
func TestFetchTakesOverARemovedPlaceholder(t *testing.T) {
	t.Parallel()
	db := dbtest.Open(t, weensydb.Config{Cache: true})
	must(t, db.Set(t.Context(), t.Name(), nil))
	f := &fetchTest{T: t, db: getting{db, func(ctx context.Context, key string) (client.Item, error) {
		item, err := db.Get(ctx, key)
		item.Expiry = time.Unix(60, 0)
		return item, err
	}}}
	f.want("new", returning("new"))
	if item, err := db.Get(t.Context(), t.Name()); len(item.Value) == 0 {
		t.Errorf("the value was not cached: %v", err)
	}
}

func TestFetchOfARememberedPlaceholder(t *testing.T) {
	t.Parallel()
	f := &fetchTest{T: t, db: remembering(dbtest.Open(t, weensydb.Config{Cache: true}))}
	f.want("a", func(ctx context.Context) (string, error) { return "a", errOf(f.db.Get(ctx, t.Name())) })
	must(t, errOf(f.fetch(t.Context(), returning("b"))))
}

func TestFetchReloadsIfReadsUseAnotherClient(t *testing.T) {
	t.Parallel()
	addr := startFleetServer(t, "127.0.0.1:0", nil).MemcacheAddr()
	reader, writer := openClient(t, addr), openClient(t, addr)
	f := &fetchTest{T: t, db: getting{writer, reader.Get}, options: []client.FetchOption{client.ServeStale(2 * time.Hour)}}
	must(t, writer.Set(t.Context(), t.Name(), []byte(`"old"`), client.TTL(time.Hour)))
	f.want("new", returning("new"))
	f.want("new", failing)
}
