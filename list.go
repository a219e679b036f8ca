package weensydb

import (
	"context"
	"iter"
	"sync"

	"weensydb/client"
	"weensydb/internal/backend"
	"weensydb/internal/base/placeholder"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/storage/store"
)

// A Range selects the items of [DB.List]. Its fields are Prefix, After, Before, Reverse, Limit and KeysOnly; see
// [client.Range].
type Range = client.Range

// List iterates over the items in r, in the byte order of their keys or in reverse.
//
// A listing is not a snapshot: an item that exists throughout is yielded once, with a value that it had during the
// iteration, and one that is added or removed meanwhile may be missed. The loop body runs with no lock held and may
// use the database. In a cache, a listing does not protect the items from eviction.
//
// Its cost follows the number of items that it yields. The first listings of a prefix examine all keys once, to build
// an index in free memory; so do all listings for which the index has no room.
//
// If r is invalid, ctx is done or the database is closed, the last pair has an error.
func (db *DB) List(ctx context.Context, r Range) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) { db.list(ctx, "List", &r, yield) }
}

// All is [DB.List] for all items whose keys begin with prefix. An empty prefix selects all items.
func (db *DB) All(ctx context.Context, prefix string) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) { db.list(ctx, "All", &Range{Prefix: prefix}, yield) }
}

func (db *DB) list(ctx context.Context, op string, r *Range, yield func(Item, error) bool) {
	var err error
	if db.node().ServerConfig().Hook != nil {
		defer db.observe(ctx, op, r.Prefix).End(&err)
	}
	if failure := db.listPages(ctx, r, yield); failure != nil {
		err = &OpError{Op: op, Key: r.Prefix, Err: failure}
		yield(Item{}, err)
	}
}

// pageQueries keep the memory of their pages.
var pageQueries = sync.Pool{New: func() any { return new(backend.Query) }}

func (db *DB) listPages(ctx context.Context, r *Range, yield func(Item, error) bool) error {
	if err := lowlevel.CheckRange(r.After, r.Before, r.Limit); err != nil {
		return err
	}
	q := pageQueries.Get().(*backend.Query)
	c := &q.Cursor
	*q = backend.Query{Kind: backend.Page, Cursor: store.Cursor{Page: c.Page}}
	c.Prefix, c.After, c.Before, c.Reverse, c.KeysOnly = r.Prefix, r.After, r.Before, r.Reverse, r.KeysOnly
	for listed, wanted := 0, true; wanted && !c.Done; {
		c.Limit = max(0, r.Limit-listed)
		if err := db.nextPage(ctx, q); err != nil {
			return err // The backend may still use q.
		}
		for i := 0; wanted && i < len(c.Page); i++ {
			if err := ctx.Err(); err != nil {
				return err
			}
			if it := &c.Page[i]; !placeholder.Is(it.Flags, it.Length, it.Won, it.Stale) {
				var item Item
				fillItem(&item, it.Key, it.Value, &it.Item)
				listed++
				wanted = yield(item, nil) && listed != r.Limit
			}
		}
		clear(c.Page)
	}
	pageQueries.Put(q)
	return nil
}

// nextPage moves the cursor of q on. If a prepared transaction holds the next key, the page is
// empty, and nextPage waits until that transaction has ended.
func (db *DB) nextPage(ctx context.Context, q *backend.Query) error {
	if err := db.host().Read(ctx, q); err != nil || q.Cursor.Held == "" || len(q.Cursor.Page) > 0 {
		return err
	}
	peek := &backend.Call{Request: store.Request{Op: store.Peek, Key: []byte(q.Cursor.Held)}}
	if err := db.host().Do(ctx, ctx, peek); err != ErrNotFound {
		return err
	}
	return nil
}
