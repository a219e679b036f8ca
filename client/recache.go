package client

import (
	"bytes"
	"context"
	"time"

	"weensydb/internal/recache"
	"weensydb/wire"
)

// Recache executes one step of [Fetch]. Applications do not call it.
func (cl *Client) Recache(ctx context.Context, r recache.Request) (recache.Reply, error) {
	if err := checkSize(r.Key, r.Value); err != nil {
		return recache.Reply{}, &OpError{r.Op.String(), r.Key, err}
	}
	c := cl.newCall(wire.ReplyMetaHeader)
	defer c.release()
	c.harmless = true // a repeated Claim loses, and the others are conditional
	switch exptime := exptimeIn(r.TTL); r.Op {
	case recache.Claim:
		c.want, c.claims = wire.ReplyMetaValue, true
		c.request = protocol.AppendClaim(c.request, r.Key, exptime, exptimeIn(r.Early))
	case recache.Store:
		c.request = protocol.AppendStore(c.request, r.Key, r.Value, wire.Store{HasCompare: true, Compare: r.CAS, Flags: r.Flags, Exptime: exptime})
	case recache.Reopen:
		c.request = protocol.AppendInvalidate(c.request, r.Key, r.CAS, exptime)
	}
	if err := cl.ask(ctx, r.Op.String(), c, r.Key); err != nil {
		return recache.Reply{}, err
	}
	a := &c.answers[0]
	return recache.Reply{Value: a.value, Flags: a.flags, CAS: a.cas, TTL: time.Duration(min(a.ttl, maxAbsolute)) * time.Second, Marks: c.marks}, nil
}

// marksOf returns the marks in the reply to a Claim.
func marksOf(r *wire.Reply) recache.Marks {
	has := func(flag string) bool { return bytes.Contains(r.Rest, []byte(flag)) }
	return recache.Marks{Won: has(" W"), Lost: has(" Z"), Stale: has(" X")}
}
