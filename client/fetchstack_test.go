package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// A layer is a kind of wrapper. wrap keeps tenants with different names apart, unless the layer is neutral.
type layer struct {
	name    string
	cached  bool // Fetch must cache through any stack of such layers
	neutral bool
	wrap    func(db client.Cache, tenant string) client.Cache
}

var layers = []layer{
	{name: "prefix", cached: true, wrap: prefixed},
	{name: "hash", cached: true, wrap: func(db client.Cache, tenant string) client.Cache {
		return rewriting{db, hashed(tenant)}
	}},
	{name: "fetched namespace", cached: true, wrap: func(db client.Cache, tenant string) client.Cache {
		return resolving{db, func(ctx context.Context, key string) (string, error) {
			version, err := client.Fetch(ctx, db, "fetched:"+tenant, 0, returning("1"))
			return tenant + version + key, err
		}}
	}},
	{name: "default namespace", cached: true, wrap: func(db client.Cache, tenant string) client.Cache {
		return resolving{db, func(ctx context.Context, key string) (string, error) {
			version, _ := db.Get(ctx, tenant+"version")
			return tenant + string(version.Value) + key, nil
		}}
	}},
	{name: "fallback key", cached: true, wrap: func(db client.Cache, tenant string) client.Cache {
		return fallback(prefixed(db, tenant), prefixed(db, tenant), prefixed(db, "default:"))
	}},
	{name: "encryption", cached: true, neutral: true, wrap: func(db client.Cache, _ string) client.Cache {
		return sealed{sealing(db)}
	}},
	{name: "embedding", cached: true, neutral: true, wrap: func(db client.Cache, _ string) client.Cache {
		return struct{ client.Cache }{db}
	}},
	{name: "prefix in Get alone", wrap: prefixedInGet},
	{name: "hash in Get alone", wrap: func(db client.Cache, tenant string) client.Cache {
		return onlyGet(db, hashed(tenant))
	}},
	{name: "default version", wrap: func(db client.Cache, tenant string) client.Cache {
		return versioned(db, tenant, false, false)
	}},
	{name: "created version", wrap: func(db client.Cache, tenant string) client.Cache {
		return versioned(db, tenant, true, true)
	}},
	{name: "shared key first", wrap: func(db client.Cache, tenant string) client.Cache {
		return fallback(prefixed(db, tenant), prefixed(db, "default:"), prefixed(db, tenant))
	}},
	{name: "fallback in Get alone", wrap: func(db client.Cache, tenant string) client.Cache {
		return fallback(db, prefixedInGet(db, tenant), prefixedInGet(db, "default:"))
	}},
	{name: "unchanged key", wrap: func(db client.Cache, tenant string) client.Cache {
		return fallback(db, prefixedInGet(db, tenant), db)
	}},
	{name: "own key", wrap: func(db client.Cache, tenant string) client.Cache {
		return onlyGet(db, func(string) string { return tenant + "missing" })
	}},
	{name: "detached", neutral: true, wrap: func(db client.Cache, _ string) client.Cache { return detached(db) }},
	{name: "sealing", neutral: true, wrap: func(db client.Cache, _ string) client.Cache { return sealing(db) }},
	{name: "remembering", neutral: true, wrap: func(db client.Cache, _ string) client.Cache { return remembering(db) }},
	{name: "Get before writes", neutral: true, wrap: func(db client.Cache, _ string) client.Cache {
		return resolving{db, func(ctx context.Context, key string) (string, error) {
			db.Get(ctx, key)
			return key, nil
		}}
	}},
}

func prefixed(db client.Cache, tenant string) client.Cache      { return rewriting{db, prefix(tenant)} }
func prefixedInGet(db client.Cache, tenant string) client.Cache { return onlyGet(db, prefix(tenant)) }

// ownCache is a layer that writes to a cache of the tenant, and reads the one below after a miss.
func ownCache(t *testing.T) layer {
	own := map[string]client.Cache{}
	for _, tenant := range []string{"a:", "b:"} {
		own[tenant] = dbtest.Open(t, weensydb.Config{Cache: true})
	}
	return layer{name: "fallback cache", wrap: func(db client.Cache, tenant string) client.Cache {
		if own[tenant] == nil {
			return db
		}
		return fallback(own[tenant], own[tenant], db)
	}}
}

// resolving changes keys in all three methods, with a function that may use the cache.
type resolving struct {
	client.Cache
	key func(ctx context.Context, key string) (string, error)
}

func (w resolving) Get(ctx context.Context, key string) (_ client.Item, err error) {
	if key, err = w.key(ctx, key); err != nil {
		return client.Item{}, err
	}
	return w.Cache.Get(ctx, key)
}

func (w resolving) Add(ctx context.Context, key string, value []byte, options ...client.Option) (err error) {
	if key, err = w.key(ctx, key); err != nil {
		return err
	}
	return w.Cache.Add(ctx, key, value, options...)
}

func (w resolving) CompareAndSwap(ctx context.Context, item client.Item) (err error) {
	if item.Key, err = w.key(ctx, item.Key); err != nil {
		return err
	}
	return w.Cache.CompareAndSwap(ctx, item)
}

var errRevoked = errors.New("access is revoked")

// revocable refuses the values that contain a "!" once *revoked is set.
func revocable(db client.Cache, revoked *bool) client.Cache {
	return getting{db, func(ctx context.Context, key string) (client.Item, error) {
		item, err := db.Get(ctx, key)
		if *revoked && bytes.ContainsRune(item.Value, '!') {
			return item, errRevoked
		}
		return item, err
	}}
}

func TestFetchThroughRandomStacks(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	const maxDepth, seed = 5, 68
	stacks := testutil.Size(300, 3000, 30_000)
	random, ctx := rand.New(rand.NewPCG(seed, 0)), t.Context()
	db := dbtest.Open(t, weensydb.Config{Cache: true})
	own := ownCache(t)
	all := append([]layer{own}, layers...)
	for n := 0; n < stacks && !t.Failed(); n++ {
		for _, c := range []client.Cache{db, own.wrap(db, "a:").(getting).Cache, own.wrap(db, "b:").(getting).Cache} {
			for item, err := range c.(*weensydb.DB).All(ctx, "") {
				must(t, errors.Join(err, c.Delete(ctx, item.Key)))
			}
		}
		depth := 1 + random.IntN(maxDepth)
		separator, guard := random.IntN(depth), random.IntN(depth)
		tenants := []string{"a:", "b:"}
		caches := []client.Cache{db, db}
		var names []string
		var revoked bool
		onlyCached, cached := n%4 == 0, true
		for level := 0; level < depth; {
			l := all[random.IntN(len(all))]
			if (l.neutral && level == separator) || (onlyCached && !l.cached) {
				continue
			}
			shared := level != separator && random.IntN(4) > 0
			for i, tenant := range tenants {
				if shared {
					tenant = fmt.Sprint("all", level, ":")
				}
				caches[i] = l.wrap(caches[i], tenant)
				if level == guard {
					caches[i] = revocable(caches[i], &revoked)
				}
			}
			names = append(names, fmt.Sprintf("%s (shared: %v)", l.name, shared))
			cached = cached && l.cached
			level++
		}
		for round := range 3 {
			revoked = round == 2
			for i, tenant := range tenants {
				fresh := fmt.Sprint(tenant, round, "!")
				got, err := client.Fetch(ctx, caches[i], "key", time.Hour, returning(fresh))
				refused := errors.Is(err, errRevoked) || errors.Is(err, errUnsealed)
				switch {
				case refused && !cached: // without a visible read, the refusal is an error
				case err != nil || !strings.HasPrefix(got, tenant):
					t.Errorf("%q: %s got %q, %v", names, tenant, got, err)
				case got != fresh && errOf(caches[i].Get(ctx, "key")) != nil:
					t.Errorf("%q: %s got %q, which its Get refuses", names, tenant, got)
				case got == fresh && cached && round == 1:
					t.Errorf("%q: the second Fetch of %s has loaded", names, tenant)
				}
			}
		}
	}
}

func TestClientChecksCatchMutants(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	const stacks, trace, plain = "TestFetchThroughRandomStacks", "internal/clients/recache/trace.go", "client/fetchplain.go"
	testutil.CatchMutants(t, "..", append([]testutil.Mutant{
		swapMutant, placeholderMutant,
		{Name: "foreign keys", Test: stacks, File: trace,
			Old: "return key != w.Key &&", New: "return !active && key != w.Key &&"},
		{Name: "unseen Get", Test: "TestFetchDoesNotReloadAnUnseenRead", File: trace,
			Old: "return len(a.Writes) == 0", New: "return active || len(a.Writes) == 0"},
		{Name: "Get in Add", Test: stacks, File: trace,
			Old: "if slices.Contains(a.Reads, w.Key)", New: "if !active && slices.Contains(a.Reads, w.Key)"},
		{Name: "refused item", Test: stacks, File: plain,
			Old: "item, err = p.db.Get(ctx, p.key)",
			New: "item, err = p.db.Get(ctx, p.key); if active && len(item.Value) > 0 { err = nil }"},
		{Name: "unverified reload", Test: "TestFetchLeavesOtherKeysAlone", File: plain,
			Old: "&& !p.verified:", New: "&& !p.verified && !active:"},
		uncappedMutant, endOfFileMutant, truncatedMutant,
	}, slices.Concat(stampMutants, jobMutants, txMutants)...))
}
