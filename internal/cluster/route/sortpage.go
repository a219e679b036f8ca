package route

import (
	"cmp"
	"context"
	"errors"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

// This file answers a backend.Page during an upgrade, while the leader runs 0.7.0 and has no ordered index.

// Each page costs a scan, so it is large: so many bytes, with and without an allowance.
const minSortedPage, maxSortedPage = 1 << 20, 4 << 20

// Sorting reports whether such a page is in progress. It can take long, but each of its steps has a timeout.
func (r *Router) Sorting() bool { return r.sorting.Load() > 0 }

// sortPage answers q, which the leader has returned as unsupported. An error leaves its cursor unchanged.
func (r *Router) sortPage(ctx context.Context, q *backend.Query) error {
	if q.FromGateway() && !q.Settled {
		return backend.ErrUnsettled
	}
	if q.Allowance != 0 && q.Allowance < minSortedPage {
		q.Need = minSortedPage
		return backend.ErrAllowance
	}
	r.sorting.Add(1)
	defer r.sorting.Add(-1)
	c := q.Cursor
	err := backend.ErrOtherOrder
	for errors.Is(err, backend.ErrOtherOrder) {
		err = r.findFirstKeys(ctx, &c, q.Slots, cmp.Or(q.Allowance/2, maxSortedPage))
	}
	done := c.Done
	if n := len(c.Page); err == nil && n > 0 && c.KeysOnly {
		c.Pass(c.Page[n-1].Key)
	} else if err == nil {
		err = r.readValues(ctx, &c)
	}
	c.Done = done && c.Held == ""
	if err != nil {
		return err
	}
	q.WithinAllowance(func() { q.Cursor, q.Examined = c, pageItems })
	return q.Err
}

// findFirstKeys scans the keys of the leader, and fills c's page with so many bytes of items, but without their values.
func (r *Router) findFirstKeys(ctx context.Context, c *store.Cursor, slots uint64, bytes int) error {
	scan := backend.Query{Kind: backend.UnorderedPage, Slots: slots}
	scan.Cursor = store.Cursor{Prefix: c.Prefix, KeysOnly: true}
	span, kept := c.Span(), 0
	c.Page, c.Done = nil, true
	for scan.Cursor.Place() < store.EndPlace {
		answer, _ := r.exchange(ctx, questionCall(&scan)) // There is no answer after an error.
		if r.takeAnswer(&scan, answer); scan.Err != nil {
			return scan.Err
		}
		for _, it := range scan.Cursor.Page {
			beyond := !c.Done && c.Compare(it.Key, c.Page[kept-1].Key) > 0
			if span.Has([]byte(it.Key)) && !beyond {
				c.Page = append(c.Page, it)
			}
		}
		if len(c.Page) > 2*kept || scan.Cursor.Place() == store.EndPlace {
			c.Done = c.Keep(bytes) && c.Done
			kept = len(c.Page)
		}
	}
	return nil
}

// readValues completes the items of c's page, up to a held key, and moves c past them.
func (r *Router) readValues(ctx context.Context, c *store.Cursor) error {
	host := backend.Host{Backend: r, Callers: backend.NewCallers(nil)}
	listed := c.Page
	c.Page = c.Page[:0]
	for _, it := range listed {
		get := backend.Call{Request: store.Request{Op: store.Get, Key: []byte(it.Key), NoBump: true, Uncounted: true}}
		get.Ticket.Impatient = true
		host.Do(ctx, ctx, &get) // Its other errors follow from the status.
		if ctx.Err() != nil {
			return backend.ErrNoLeader
		}
		switch res := &get.Result; res.Status {
		case store.OK:
			c.Page = append(c.Page, store.Copied{Item: res.Item, Key: it.Key, Value: res.Value, Length: len(res.Value)})
		case store.NotFound:
		case store.TimedOut:
			c.Held = it.Key
			return nil
		case store.Elsewhere:
			return backend.ErrSharded
		default:
			return backend.ErrNoLeader
		}
		c.Pass(it.Key)
	}
	return nil
}
