package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"sync"
	"time"

	"weensydb/internal/clients/hook"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/wire"
)

// List iterates over the items in r, in the byte order of their keys or in reverse.
//
// A listing is not a snapshot: an item that exists throughout is yielded once, with a value that it had during the
// iteration, and one that is added or removed meanwhile may be missed. The loop body may use the database, and take any
// time. In a cache, a listing does not protect the items from eviction.
//
// List needs the read right, and r.Prefix must start with one of the user's prefixes. It reads a page at a time, and
// repeats a request as Get does, so it continues through a failover. Config.Timeout applies to each page. Small keys
// and values share allocations of up to 4 KiB, so clone one that is kept much longer than the others.
//
// memcached and WeensyDB 0.7.0 cannot list in order. They scan all keys for each listing, and the client sorts those
// in r in its memory.
//
// If r is invalid or the listing is incomplete, the last pair has an error.
func (cl *Client) List(ctx context.Context, r Range) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) { cl.list(ctx, "List", r, yield) }
}

// All is [Client.List] for all items whose keys begin with prefix. An empty prefix selects all items.
func (cl *Client) All(ctx context.Context, prefix string) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) { cl.list(ctx, "All", Range{Prefix: prefix}, yield) }
}

func (cl *Client) list(ctx context.Context, op string, r Range, yield func(Item, error) bool) {
	var err error
	defer hook.Start(ctx, cl.config.Hook, op, r.Prefix).End(&err)
	err = cmp.Or(lowlevel.CheckRange(r.After, r.Before, r.Limit), cl.check(ctx, nil))
	if err == nil && len(r.Prefix) <= wire.MaxKeyLen {
		l := lister{client: cl, rest: wire.Range(r), yield: yield}
		if err = l.listPages(ctx); err == errUnknownRequest {
			err = l.listDump(ctx)
		}
		err = incomplete(err)
	}
	if err != nil {
		err = &OpError{op, r.Prefix, err}
		yield(Item{}, err)
	}
}

// incomplete returns the error of a listing that err has ended. It does not match io.EOF, which would mean a normal
// end.
func incomplete(err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, io.EOF) {
		err = fmt.Errorf("the server closed the connection: %w", io.ErrUnexpectedEOF)
	}
	return fmt.Errorf("the listing is incomplete: %w", err)
}

// A lister is one iteration of List.
type lister struct {
	client *Client
	rest   wire.Range // what has not been received
	done   bool       // nothing more is needed
	yield  func(Item, error) bool
}

// count takes items off the limit, and returns those within it.
func (l *lister) count(items []Item) []Item {
	if l.rest.Limit > 0 {
		items = items[:min(len(items), l.rest.Limit)]
		l.rest.Limit -= len(items)
		l.done = l.done || l.rest.Limit == 0
	}
	return items
}

// deliver passes items to the loop body.
func (l *lister) deliver(ctx context.Context, items []Item) error {
	for i := range items {
		if err := ctx.Err(); err != nil {
			return err
		}
		if !l.yield(items[i], nil) {
			l.done = true
			break
		}
	}
	return nil
}

// listPages lists with the command list. From the second page on, it requests the next before it delivers one.
func (l *lister) listPages(ctx context.Context) error {
	cl, keys := l.client, prefixKeys(l.rest.Prefix)
	var ahead *page
	defer func() {
		if ahead != nil {
			ahead.call.leave()
			ahead.call.release()
		}
	}()
	for first := true; !l.done; first = false {
		p := ahead
		if ahead = nil; p == nil {
			p = l.newPage()
		} else if !p.call.posted.IsZero() {
			p.call.posted = time.Now() // The time of the loop body does not count.
		}
		last, err := p.receive(ctx, keys)
		if err != nil {
			return err
		}
		l.rest.Pass(last.passed)
		l.done = !last.more
		items := l.count(p.items)
		if !first && !l.done {
			ahead = l.newPage()
			cl.post(ctx, ahead.call, keys)
		}
		if err := l.deliver(ctx, items); err != nil {
			return err
		}
		clear(p.items)
		*p = page{items: p.items[:0]}
		pages.Put(p)
	}
	return nil
}

// A page receives the reply to one list. It belongs to the connection until its call is answered.
type page struct {
	call  *call
	items []Item
	keys  strings.Builder // holds the latest keys, and has space for more
	bytes int64           // of the values
	now   time.Time
}

var pages = sync.Pool{New: func() any { return new(page) }}

// usualPage is how many items a page is expected to have without a lower limit.
const usualPage = 256

func (l *lister) newPage() *page {
	p, c := pages.Get().(*page), l.client.newCall(wire.List, wire.ReplyItemValue)
	if l.rest.KeysOnly {
		c.want = wire.ReplyItem
	}
	c.replies = min(cmp.Or(l.rest.Limit, usualPage), usualPage)
	c.request = protocol.AppendList(c.request, &l.rest)
	c.listing, p.call = &listing{limit: maxListed, add: p.add, paged: true}, c
	return p
}

func (p *page) add(index int, r *wire.Reply) error {
	if index == 0 {
		p.items, p.bytes, p.now = p.items[:0], 0, time.Now()
	}
	if p.bytes > maxItemSize {
		return fmt.Errorf("%w: a page of more than %d bytes", wire.ErrReply, maxItemSize)
	}
	if p.bytes += int64(len(r.Data)); r.Placeholder {
		return nil
	}
	if p.keys.Cap()-p.keys.Len() < len(r.Key) {
		p.keys.Reset()
		p.keys.Grow(min(p.call.replies*len(r.Key), maxBlock))
	}
	p.keys.Write(r.Key)
	a := answer{value: p.call.keepValue(r), flags: r.Flags, cas: r.CAS, ttl: r.TTL}
	p.items = append(p.items, a.itemAt(p.keys.String()[p.keys.Len()-len(r.Key):], p.now))
	return nil
}

// receive completes the call of p, releases it, and returns its last line.
func (p *page) receive(ctx context.Context, keys []string) (pageEnd, error) {
	c := p.call
	defer c.release()
	if err := c.client.do(ctx, c, keys); err != nil || c.refusal != nil {
		return pageEnd{}, cmp.Or(err, c.refusal)
	}
	if c.received == 1 { // An earlier attempt may have left items.
		p.items = p.items[:0]
	}
	return c.listing.end, c.answers[0].err
}
