package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"weensydb/internal/base/slot"
	"weensydb/internal/clients/hook"
	"weensydb/internal/clients/recache"
	"weensydb/internal/wire"
)

// GetMulti reads keys in one round trip, and omits missing keys from the result. The reads are not
// atomic as a group: use Update for a consistent snapshot. Small values share allocations of up to
// 4 KiB, so clone one that is kept much longer than the others.
func (cl *Client) GetMulti(ctx context.Context, keys ...string) (_ map[string]Item, err error) {
	defer hook.Start(ctx, cl.config.Hook, "GetMulti", keys...).End(&err)
	items, _, err := getGroups(ctx, cl.keysByShard(keys), func(int) *Client { return cl })
	if err != nil {
		return nil, opError("GetMulti", keys, err)
	}
	return items, nil
}

// keysByShard groups keys by their owners. Groups may be empty.
func (cl *Client) keysByShard(keys []string) [][]string {
	groups := [][]string{keys}
	if r := cl.shards.Load(); r != nil {
		m := r.slots.Load()
		groups = groupBy(keys, int(slices.Max(m.shards))+1, func(key string) int { return int(m.owners[slot.Of([]byte(key))]) })
	}
	return groups
}

// groupBy divides elements into n groups, and keeps their order within each.
func groupBy[E any](elements []E, n int, groupOf func(E) int) [][]E {
	indexes, sizes := make([]int32, len(elements)), make([]int, n)
	for i, e := range elements {
		indexes[i] = int32(groupOf(e))
		sizes[indexes[i]]++
	}
	groups, space := make([][]E, n), make([]E, len(elements))
	for g, size := range sizes {
		groups[g], space = space[:0:size], space[size:]
	}
	for i, g := range indexes {
		groups[g] = append(groups[g], elements[i])
	}
	return groups
}

// getGroups reads each group of keys from its client. It sends all requests before it waits for
// any reply. down is the first ErrServerDown, and err the first other error.
func getGroups(ctx context.Context, groups [][]string, clientOf func(group int) *Client) (items map[string]Item, down, err error) {
	pending, total := make([]*call, len(groups)), 0
	for g, keys := range groups {
		if len(keys) == 0 {
			continue
		}
		recache.TraceOf(ctx).Read(keys...)
		c := clientOf(g).newCall(wire.MetaGet, wire.ReplyMetaValue)
		c.replies = len(keys)
		for _, key := range keys {
			c.request = protocol.AppendFetch(c.request, key)
		}
		clientOf(g).post(ctx, c, keys)
		pending[g], total = c, total+len(keys)
	}
	items = make(map[string]Item, total)
	for g, c := range pending {
		if c == nil {
			continue
		}
		failure := clientOf(g).do(ctx, c, groups[g])
		if failure == nil {
			keep := func(item Item) { items[item.Key] = item }
			failure = cmp.Or(c.refusal, c.eachItem(groups[g], recache.TraceOf(ctx) != nil, keep))
		}
		c.release()
		if errors.Is(failure, ErrServerDown) {
			down = cmp.Or(down, failure)
		} else {
			err = cmp.Or(err, failure)
		}
	}
	return items, down, err
}

// post starts the first attempt of c, if it can do so without waiting. In either case the caller
// must pass c to do, which reports any error.
func (cl *Client) post(ctx context.Context, c *call, keys []string) {
	if c.check(ctx, keys) != nil {
		return
	}
	q := cl.queueOf(cl.shardOf(keys...))
	c.queue()
	queued := q.tryEnqueue(c)
	if !queued {
		c.release()
		return
	}
	if c.posted = time.Now(); q.life.Err() != nil {
		q.refuseQueued() // its owner may have done so before c was there
	}
}
