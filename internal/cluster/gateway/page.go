package gateway

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/watch"
	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/storage/store"
)

// minShare is the least that a shard may add to a page, in bytes.
const minShare = 16 << 10

// page merges a page of each shard that may have keys with the prefix. All of them must have the slots of one
// catalog, or it asks again. Only the cursor's bounds lead from one page to the next, so slots may move in between.
func (g *Gateway) page(ctx, wanted context.Context, q *backend.Query) error {
	slot := shard.SlotOf(watch.Request{Key: []byte(q.Cursor.Prefix)})
	for ; ctx.Err() == nil; chans.Sleep(ctx, pollPause) {
		c := g.Catalog()
		owners := c.Owning(slot)
		if q.Need = len(owners) * minShare; q.Allowance != 0 && q.Allowance < q.Need {
			return backend.ErrAllowance
		}
		parts := slices.Repeat([]backend.Query{shareOf(q, len(owners))}, len(owners))
		err := forEach(owners, func(i int, s *shard.Shard) error {
			return g.advance(ctx, wanted, s, &parts[i], c.Slots(s.ID).Digest())
		})
		q.Need, q.Examined = 0, 0
		for i := range parts {
			q.Need = max(q.Need, len(parts)*parts[i].Need)
			q.Examined += parts[i].Examined
		}
		if err == nil {
			q.Settled = true
			mergePages(&q.Cursor, parts)
		}
		if !errors.Is(err, backend.ErrSharded) {
			return err
		}
	}
	return g.timedOut()
}

// advance gets the page of one shard. It repeats the question while the shard sorts its keys, within a limit, because
// an empty page voids those of the other shards. In a full database, that may cost them another scan.
func (g *Gateway) advance(ctx, wanted context.Context, s *shard.Shard, q *backend.Query, slots uint64) error {
	to := g.to(s)
	patience, giveUp := context.WithCancel(wanted)
	defer giveUp()
	defer context.AfterFunc(ctx, func() {
		if !to.Sorting() {
			giveUp()
		}
	})()
	deadline, _ := ctx.Deadline()
	for examined := 0; ; {
		err := g.ask(patience, to, q, slots)
		if errors.Is(err, backend.ErrUnsettled) {
			_, err = g.settled(ctx, s, 0, false)
			q.Settled = true
		}
		examined += q.Examined
		if err != nil || !q.Row().Next(q) || time.Until(deadline) < g.config.Wait/2 {
			q.Examined = examined
			return err
		}
	}
}

// shareOf returns the question for one of n shards. Their answers together stay within the allowance.
func shareOf(q *backend.Query, n int) backend.Query {
	part := q.Question()
	part.Allowance /= n
	part.Cursor.MaxBytes /= n
	return part
}

// mergePages moves c as far as the slowest shard has come, and keeps the items up to there.
func mergePages(c *store.Cursor, parts []backend.Query) {
	var slowest *store.Cursor
	c.Page = nil
	for i := range parts {
		p := &parts[i].Cursor
		c.Page = append(c.Page, p.Page...)
		if !p.Done && (slowest == nil || isBehind(p, slowest)) {
			slowest = p
		}
	}
	c.Held, c.Done = "", true
	if slowest != nil {
		c.Page = slices.DeleteFunc(c.Page, func(it store.Copied) bool { return !hasReached(slowest, it.Key) })
		c.Held = slowest.Held
		c.Pass(slowest.Passed())
	}
	if !c.Keep(math.MaxInt) {
		c.Held = ""
		c.Pass(c.Page[len(c.Page)-1].Key)
	} else if n := len(c.Page); c.Held != "" && n > 0 { // Other shards may have keys just before the held one.
		c.Pass(c.Page[n-1].Key)
	}
}

// reach returns the key up to which a shard's cursor has seen all others, or "" if it is at the start.
func reach(c *store.Cursor) string { return cmp.Or(c.Held, c.Passed()) }

func hasReached(c *store.Cursor, key string) bool {
	return reach(c) != "" && c.Compare(key, reach(c)) <= 0
}

func isBehind(c, other *store.Cursor) bool { return reach(other) != "" && !hasReached(c, reach(other)) }
