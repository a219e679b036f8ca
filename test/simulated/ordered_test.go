package simulated

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// clientOfAll returns a Go client that knows several nodes.
func (s script) clientOfAll(members ...*clustertest.Member) *client.Client {
	var addrs []string
	for _, m := range members {
		addrs = append(addrs, m.Config.Memcache[0])
	}
	db, err := client.Open(client.Config{Addr: strings.Join(addrs, ","), Conns: 1})
	must(s.t, err)
	s.t.Cleanup(func() { db.Close() })
	return db
}

// keysOf lists r, and calls between after each item.
func (s script) keysOf(db *client.Client, r client.Range, between func()) (keys []string) {
	for item, err := range db.List(s.t.Context(), r) {
		if err != nil {
			s.t.Errorf("after %d items of %+v: %v", len(keys), r, err)
			break
		}
		keys = append(keys, item.Key)
		between()
	}
	return keys
}

func TestOrderedListings(t *testing.T) {
	runSlowScript(t, "failovers and moves", false, listDuringFaults)
	runScript(t, "a held key", listUpToAHeldKey)
	runScript(t, "a prefix with a tag", listOneSlot)
	runScript(t, "a new shard", listThroughANewShard)
	runScript(t, "shared connection to a follower", func(s script) {
		s.Start(3)
		listTogether(s, s.Follower())
	})
	runScript(t, "shared connection to four shards", func(s script) { listTogether(s, s.StartSharded(4, 1).Members[0]) })
	runScript(t, "followers keep the index", keepTheIndex)
}

// listDuringFaults has slow listings in both directions, while leaders die, slots move, and other keys come and go.
func listDuringFaults(s script) {
	members := s.StartSharded(2, 3).Members
	const count = 300
	s.fill(members[0], "key", count, 2000) // so that a listing has many pages
	var want []string
	for i := range count {
		want = append(want, fmt.Sprint("key", i))
	}
	slices.Sort(want)
	rng := rand.New(rand.NewPCG(testutil.Seed(s.t), 0))
	writer := s.clientOfAll(members...)
	stops := []func(){s.during(func(ctx context.Context) {
		for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
			writer.Set(ctx, want[rng.IntN(count)]+"+", nil)
			writer.Delete(ctx, want[rng.IntN(count)]+"+")
		}
	})}
	db := s.clientOfAll(members...) // Its listings share one connection.
	for _, r := range []client.Range{{Prefix: "key"}, {Prefix: "key", Reverse: true}, {After: "k", KeysOnly: true}} {
		stops = append(stops, s.during(func(ctx context.Context) {
			for ctx.Err() == nil {
				keys := s.keysOf(db, r, func() { time.Sleep(10 * time.Millisecond) })
				if r.Reverse {
					slices.Reverse(keys)
				}
				sorted := slices.IsSorted(keys) && len(slices.Compact(slices.Clone(keys))) == len(keys)
				keys = slices.DeleteFunc(keys, func(key string) bool { return strings.HasSuffix(key, "+") })
				if !sorted || !slices.Equal(keys, want) {
					s.t.Errorf("%+v has %d of %d keys, and their order is right: %v", r, len(keys), count, sorted)
					return
				}
			}
		}))
	}
	s.AddShard(2, 3)
	for _, shard := range []int{0, 1, 0} {
		leader := s.LeaderOf(shard)
		leader.Kill()
		time.Sleep(2 * time.Second)
		leader.Start()
		s.awaitReady(leader)
	}
	s.AwaitBalance()
	s.within(10*time.Second, "moves beside listings", func() { s.RemoveShard(1) })
	for _, stop := range stops {
		stop()
	}
}

// listUpToAHeldKey checks that a held key delays only the listings that reach it, whichever shard has the keys before
// it.
func listUpToAHeldKey(s script) {
	m := s.StartSharded(2, 1).Members[0]
	db, ctx := s.clientOfAll(m), s.t.Context()
	keys := []string{s.KeyOn(1, "a"), s.KeyOn(0, "b"), s.KeyOn(0, "c"), s.KeyOn(1, "d"), s.KeyOn(0, "e")}
	for _, key := range keys {
		must(s.t, db.Set(ctx, key, nil))
	}
	must(s.t, db.Prepare(ctx, "t", nil, func(tx *client.Tx) error { return tx.Delete(keys[3]) }))
	s.within(time.Second, "listings before the key", func() {
		first := s.keysOf(db, client.Range{Limit: 3}, func() {})
		all := s.keysOf(db, client.Range{KeysOnly: true}, func() {})
		if !slices.Equal(first, keys[:3]) || !slices.Equal(all, keys) {
			s.t.Errorf("got %q and %q", first, all)
		}
	})
	time.AfterFunc(time.Second, func() { db.CommitPrepared(ctx, "t") })
	if got := s.keysOf(db, client.Range{}, func() {}); !slices.Equal(got, slices.Delete(keys, 3, 4)) {
		s.t.Errorf("got %q", got)
	}
}

// listOneSlot checks that such a listing needs only the owner of the slot, and follows a move.
func listOneSlot(s script) {
	members := s.StartSharded(2, 1).Members
	prefix := "{" + s.KeyOn(1, "user") + "}:"
	s.fill(members[0], prefix, 300, 2000)
	db := s.clientOfAll(members...)
	check := func(between func()) {
		s.t.Helper()
		if keys := s.keysOf(db, client.Range{Prefix: prefix}, between); len(keys) != 300 || !slices.IsSorted(keys) {
			s.t.Errorf("got %d keys: %.3q", len(keys), keys)
		}
	}
	check(func() {})
	members[0].PowerOff()
	s.within(time.Second, "a listing without shard 0", func() { check(func() {}) })
	members[0].Start()
	s.awaitReady(members...)
	db = s.clientOfAll(members[0])
	check(sync.OnceFunc(func() { s.RemoveShard(1) }))
}

func keepTheIndex(s script) {
	members := s.Start(3).Members
	s.fill(members[0], "user:", 100, 1)
	db := s.clientOfAll(members...)
	for _, prefix := range []string{"user:1", "user:2"} {
		s.keysOf(db, client.Range{Prefix: prefix}, func() {})
	}
	time.Sleep(time.Second)
	must(s.t, db.Set(s.t.Context(), "user:3+", nil))
	follower := s.Follower()
	s.lead(follower)
	before := follower.Counters().Table.OrderBytes
	keys := s.keysOf(db, client.Range{Prefix: "user:3"}, func() {})
	if after := follower.Counters().Table.OrderBytes; len(keys) != 12 || before == 0 || after != before {
		s.t.Errorf("the new leader lists %q, and its index has gone from %d to %d bytes", keys, before, after)
	}
}

// listThroughANewShard asks the leader of a shard that has too few voters to receive slots.
func listThroughANewShard(s script) {
	old := s.StartSharded(1, 3).Members[0]
	s.fill(old, "{a}", 3, 1)
	m := s.AddShard(1, 1)[0]
	s.awaitReady(m)
	s.ask(m, "list *\nlist {a}\n", "ITEM {a}", 6)
	s.ask(m, "keys prefix {a}\n", "KEY {a}", 3)
	s.ask(m, "delete_prefix {a}\n", "DELETED 3", 1)
}

// listTogether checks that the callers of one connection to m do not wait for each other's round trips.
func listTogether(s script, m *clustertest.Member) {
	const callers, roundTrip = 20, 40 * time.Millisecond
	db := s.clientOfAll(m)
	for i := range callers {
		s.fill(m, fmt.Sprint("user", i, ":"), 3, 100)
	}
	s.Net.SetDistance(roundTrip / 2)
	s.within(8*roundTrip, "the listings", func() {
		var running sync.WaitGroup
		for i := range callers {
			running.Go(func() {
				prefix := fmt.Sprint("user", i, ":")
				keys := s.keysOf(db, client.Range{Prefix: prefix}, func() {})
				if !slices.Equal(keys, []string{prefix + "0", prefix + "1", prefix + "2"}) {
					s.t.Errorf("%s has the keys %q", prefix, keys)
				}
			})
		}
		running.Wait()
	})
}
