//go:build integration

package simulated

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"

	"weensydb/client"
)

// goUsers share a Go client with default settings.
func (r *proxyRun) goUsers(l *ledger) []stampUser {
	db, err := client.Open(client.Config{Addr: r.MemcacheAddrs()})
	must(r.t, err)
	r.t.Cleanup(func() { db.Close() })
	ctx := context.Background()
	increment := func(rng *rand.Rand) error {
		key := sharedKey("counter", rng)
		return untilExecuted(func() error {
			value, err := db.Increment(ctx, key, 1)
			if err == nil {
				l.count(key, value)
			}
			return err
		})
	}
	update := func(rng *rand.Rand) error {
		return untilExecuted(func() error { return l.update(ctx, db, rng) })
	}
	return []stampUser{
		{"Increment", increment}, {"Update", update}, {"Update", update}, newMultiSetter(ctx, db), newReceiver(ctx, db),
	}
}

// untilExecuted repeats a call once if a shard has refused it. The client reports that after a few seconds without a
// leader, long before its timeout.
func untilExecuted(call func() error) error {
	err := call()
	if errors.Is(err, client.ErrShardUnavailable) && !errors.Is(err, client.ErrUnknownOutcome) {
		return call()
	}
	return err
}

// update increments one counter or two, which may be on different shards.
func (l *ledger) update(ctx context.Context, db *client.Client, rng *rand.Rand) error {
	keys := slices.Compact([]string{sharedKey("updated", rng), sharedKey("updated", rng)})
	values := make([]uint64, len(keys))
	err := db.Update(ctx, keys, func(tx *client.Tx) error {
		for i, key := range keys {
			item, err := tx.Get(key)
			if err != nil {
				return err
			}
			old, err := strconv.ParseUint(string(item.Value), 10, 64)
			values[i] = old + 1
			if err = errors.Join(err, tx.Set(key, fmt.Append(nil, values[i]))); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for i, key := range keys {
		l.count(key, values[i])
	}
	return nil
}

// newMultiSetter returns a user who changes keys of its own. It reads them first, so it sees the effect of a late copy.
func newMultiSetter(ctx context.Context, db *client.Client) stampUser {
	keys := []string{"multi0", "multi1", "multi2", "multi3", "multi4"}
	want := map[string][]byte{}
	return stampUser{"SetMulti", func(rng *rand.Rand) error {
		var got map[string]client.Item
		err := untilExecuted(func() (err error) {
			got, err = db.GetMulti(ctx, keys...)
			return err
		})
		if err != nil {
			return err
		}
		if !maps.EqualFunc(got, want, func(item client.Item, value []byte) bool { return slices.Equal(item.Value, value) }) {
			return fmt.Errorf("a write is doubled or lost: got %v, want %v", got, want)
		}
		values := map[string][]byte{}
		for _, key := range keys[rng.IntN(len(keys)):] {
			values[key] = fmt.Append(nil, rng.Uint32())
		}
		if rng.IntN(4) == 0 {
			maps.DeleteFunc(want, func(key string, _ []byte) bool { return values[key] != nil })
			return untilExecuted(func() error { return db.DeleteMulti(ctx, slices.Sorted(maps.Keys(values))...) })
		}
		maps.Copy(want, values)
		return untilExecuted(func() error { return db.SetMulti(ctx, values) })
	}}
}

// newReceiver returns a user who must receive its own messages once, and in order.
func newReceiver(ctx context.Context, db *client.Client) stampUser {
	box, sent, received := db.Mailbox("box"), 0, 0
	return stampUser{"Receive", func(rng *rand.Rand) error {
		if sent == received || sent < received+3 && rng.IntN(2) == 0 {
			sent++
			return box.Send(ctx, fmt.Append(nil, sent))
		}
		received++
		ctx, cancel := context.WithTimeout(ctx, longTimeout)
		defer cancel()
		body, err := pick(rng, box.Receive, box.TryReceive)(ctx)
		if err == nil && string(body) != fmt.Sprint(received) {
			err = fmt.Errorf("a message is doubled or lost: got %s, want %d", body, received)
		}
		return err
	}}
}
