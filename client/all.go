package client

import (
	"context"
	"iter"

	"weensydb/internal/wire"
)

// All iterates over the items whose keys begin with prefix. An empty prefix selects all items.
//
// The order is arbitrary, but stable until the database is closed. All is not a snapshot: an item
// that exists throughout is yielded once, with a value that it had during the iteration, and one
// that is added or removed meanwhile may be missed. The loop body may use the database. In a cache,
// All does not protect the items from eviction.
//
// All needs the read right, and prefix must start with one of the user's prefixes. The server lists
// the matching keys over a separate connection; memcached sends all its
// keys, and the client filters them. The client buffers one item, about 64 KiB of further items and
// up to 400,000 keys. The rest of the list waits in the server, which disconnects a client that
// stops reading for too long.
//
// If ctx is done, the client is closed or a connection breaks, the last pair has an error. With
// several addresses, All continues at the next leader if it has listed at most 400,000 keys.
func (cl *Client) All(ctx context.Context, prefix string) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		list := cl.listKeys(ctx, prefix)
		defer list.close()
		for keys := range list.pages {
			items, err := cl.peekAll(ctx, keys)
			for i := 0; err == nil && i < len(items); i++ {
				if err = ctx.Err(); err == nil && !yield(items[i], nil) {
					return
				}
			}
			if err != nil {
				yield(Item{}, &OpError{"All", prefix, err})
				return
			}
		}
		if list.err != nil {
			yield(Item{}, &OpError{"All", prefix, list.err})
		}
	}
}

// peekAll returns the items of keys, which may be any that a server has.
func (cl *Client) peekAll(ctx context.Context, keys []string) (items []Item, err error) {
	c := cl.newCall(wire.MetaGet, wire.ReplyMetaValue)
	defer c.release()
	c.replies = len(keys)
	for _, key := range keys {
		c.request = protocol.AppendPeek(c.request, key)
	}
	if err = cl.do(ctx, c, nil); err == nil {
		err = c.eachItem(keys, false, func(item Item) { items = append(items, item) })
	}
	return items, err
}
