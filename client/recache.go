package client

import (
	"bytes"
	"context"
	"time"

	"weensydb/internal/base/placeholder"
	"weensydb/internal/base/unixtime"
	"weensydb/internal/clients/recache"
	"weensydb/internal/wire"
)

// A RecacheRequest is the argument of Cache.Recache. It is opaque, except for its field Key, a string.
type RecacheRequest = recache.Request

// A RecacheReply is the result of Cache.Recache. It is opaque.
type RecacheReply = recache.Reply

// Recache exists for compatibility. Neither [Fetch] nor applications call it.
func (cl *Client) Recache(ctx context.Context, r RecacheRequest) (RecacheReply, error) {
	return cl.place(r.Key).Recache(ctx)
}

func (cl *Client) place(key string) recache.Place {
	return recache.Place{Key: key, Execute: cl.recache, Background: &cl.releases}
}

func (cl *Client) recache(ctx context.Context, r recache.Step) (recache.Result, error) {
	if err := checkSize(r.Key, r.Value); err != nil {
		return recache.Result{}, &OpError{r.Op.String(), r.Key, err}
	}
	c := cl.newCall(wire.MetaGet, wire.ReplyMetaHeader) // even without a stamp, a repeated Claim loses, and the others are conditional
	defer c.release()
	c.commits = r.Op != recache.Peek && r.Op != recache.Claim
	if r.Op != recache.Peek {
		c.writes = append(c.writes, 0)
	}
	switch exptime := c.exptimeIn(r.TTL); r.Op {
	case recache.Peek:
		c.want, c.claims = wire.ReplyMetaValue, true
		c.request = protocol.AppendFetch(c.request, r.Key)
	case recache.Claim:
		c.want, c.claims = wire.ReplyMetaValue, true
		c.request = protocol.AppendClaim(c.request, r.Key, exptime, c.exptimeIn(r.Early))
	case recache.Store:
		c.request = protocol.AppendStore(c.request, r.Key, r.Value, wire.Store{HasCompare: true, Compare: r.CAS, Flags: r.Flags, Exptime: exptime})
	case recache.Reopen:
		c.request = protocol.AppendInvalidate(c.request, r.Key, r.CAS, exptime)
	case recache.Release:
		c.request = protocol.AppendStore(c.request, r.Key, nil, wire.Store{Mode: 'A', HasCompare: true, Compare: r.CAS})
	}
	err := cl.ask(ctx, r.Op.String(), c, r.Key)
	switch {
	case err == nil:
		c.resent = c.resent && r.Op == recache.Claim
		return c.recacheReply(), nil
	case r.Op == recache.Claim && c.tried:
		return recache.Result{Late: c.lateReply()}, err
	}
	return recache.Result{}, err
}

func (c *call) recacheReply() recache.Result {
	a, marks := &c.answers[0], c.marks
	if c.resent && marks.Lost {
		// The winner may be the earlier attempt. If it is not, two callers load, and the first one stores.
		marks.Won, marks.Lost = true, false
	}
	return recache.Result{Value: a.value, Flags: a.flags, CAS: a.cas, TTL: time.Duration(min(a.ttl, unixtime.Max32)) * time.Second, Marks: marks}
}

// lateReply returns Result.Late for a Claim that its caller is about to release.
func (c *call) lateReply() <-chan recache.Result {
	late := make(chan recache.Result, 1)
	c.abandoned = func() {
		if len(c.answers) > 0 && c.answers[0].err == nil {
			late <- c.recacheReply()
		}
		close(late)
	}
	return late
}

// marksOf returns the marks in the reply to a Claim.
func marksOf(r *wire.Reply) recache.Marks {
	has := func(flag string) bool { return bytes.Contains(r.Rest, []byte(flag)) }
	return recache.Marks{Won: has(" W"), Lost: has(" Z"), Stale: has(" X")}
}

// isPlaceholder reports whether the item in a reply only stands for a load in progress.
func isPlaceholder(r *wire.Reply) bool {
	var marks recache.Marks
	if len(r.Data) == 0 {
		marks = marksOf(r)
	}
	return placeholder.Is(r.Flags, len(r.Data), marks.Won || marks.Lost, marks.Stale)
}
