package client

import (
	"context"
	"iter"

	"weensydb/wire"
)

// All goes through the items whose keys begin with prefix: with "", through all.
//
// The order is arbitrary, but the same every time until the database is closed.
// An item that is there from the beginning to the end is seen once, as it was at
// some instant in between; one that comes or goes meanwhile may be seen or not.
// The loop's body may do with the database what it likes. Being seen by All does
// not keep an item in a cache.
//
// All needs the read right, and prefix must start with one of the user's prefixes.
// The server lists the matching keys over a separate connection; memcached and older
// WeensyDB servers send all their keys, and the client filters them. Memory is needed
// for one item, some 64 KiB of others, and up to 400,000 keys: the rest of the list
// waits in the server, which gives up a client that takes nothing for long.
//
// If ctx ends, the client is closed or a connection breaks, the last pair is an
// error. With several addresses the client remembers the first 400,000 keys, and up to
// there it continues at the next leader.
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
	c := newCall(wire.ReplyMetaValue)
	defer c.release()
	c.harmless, c.replies = true, len(keys)
	for _, key := range keys {
		c.request = protocol.AppendPeek(c.request, key)
	}
	if err = cl.do(ctx, c, nil); err == nil {
		err = c.eachItem(keys, func(item Item) { items = append(items, item) })
	}
	return items, err
}
