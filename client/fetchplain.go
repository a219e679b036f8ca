package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"weensydb/internal/recache"
)

// A plainCache executes the requests of Fetch with Get, Add and CompareAndSwap. It serves where a
// recache.Route does not arrive: in a fake, or below a wrapper that hashes keys or replaces the context.
//
// Those methods show no marks. A placeholder is recognized by its flags, and the reload of a stale
// item is claimed only within this process.
type plainCache struct{ db Cache }

// maxAdds limits the attempts to create a placeholder and read its token.
const maxAdds = 3

var errNotAdded = fmt.Errorf("%w after Add: a wrapper must change keys alike in Get, Add and CompareAndSwap", ErrNotFound)

func (p plainCache) execute(ctx context.Context, r recache.Request) (recache.Reply, error) {
	switch r.Op {
	case recache.Claim:
		item, err := p.db.Get(ctx, r.Key)
		return p.claim(ctx, r, item, err)
	case recache.Store:
		item := Item{Key: cmp.Or(r.ItemKey, r.Key), Value: r.Value, Flags: r.Flags, CAS: r.CAS, Expiry: expiryAfter(r.TTL)}
		return recache.Reply{}, p.db.CompareAndSwap(ctx, item)
	}
	reloads.Forget(r.Key, r.CAS)
	return recache.Reply{}, nil
}

// claim continues the Claim r, whose Get has returned item and err.
func (p plainCache) claim(ctx context.Context, r recache.Request, item Item, err error) (recache.Reply, error) {
	added := false
	for adds := 0; errors.Is(err, ErrNotFound) && !errors.Is(err, ErrServerDown); adds++ {
		if added || adds == maxAdds {
			return recache.Reply{}, &OpError{"Fetch", r.Key, errNotAdded}
		}
		err = p.db.Add(ctx, r.Key, nil, TTL(r.TTL), Flags(recache.Placeholder))
		if added = err == nil; added || errors.Is(err, ErrNotStored) {
			item, err = p.db.Get(ctx, r.Key)
		}
	}
	switch {
	case err != nil && (added || errors.Is(err, ErrUnknownOutcome)):
		return recache.Reply{Late: recache.Deliver()}, err
	case err != nil:
		return recache.Reply{}, err
	}

	reply := recache.Reply{Value: item.Value, Flags: item.Flags, CAS: item.CAS, TTL: -1, ItemKey: item.Key}
	if !item.Expiry.IsZero() {
		reply.TTL = max(time.Until(item.Expiry), 0)
	}
	// The placeholder of a Claim that a server has executed has no flags.
	unflagged := len(item.Value) == 0 && item.Flags == 0 && reply.TTL >= 0 && reply.TTL <= r.TTL+time.Second
	switch {
	case reply.IsPlaceholder() || unflagged:
		reply.Won, reply.Lost = added, !added
	case reply.TTL >= 0 && reply.TTL < r.Early:
		first, overdue := reloads.Observe(r.Key, item.CAS, r.TTL)
		reply.Won = first || overdue
		reply.Lost = !reply.Won
		if len(item.Value) == 0 {
			reply.Flags = recache.EmptyValue
		}
	}
	return reply, nil
}

// expiryAfter returns Item.Expiry for a TTL.
func expiryAfter(ttl time.Duration) time.Time {
	switch {
	case ttl == 0:
		return time.Time{}
	case ttl < 0:
		return time.Unix(1, 0) // in the past, whatever the server's clock shows
	}
	return time.Now().Add(ttl)
}
