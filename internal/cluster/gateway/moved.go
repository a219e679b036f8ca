package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"weensydb/internal/backend"
	"weensydb/internal/backend/watch"
	"weensydb/internal/base/chans"
)

// ReadMoved implements watch.Config.ReadMoved. It returns watch.ErrStopped while no shard serves the key.
func (g *Gateway) ReadMoved(caller context.Context, key []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(caller, g.config.Wait)
	defer cancel()
	for g.Catalog() != nil {
		c, q := g.Catalog(), backend.Query{Kind: backend.Item, Key: key}
		err := g.ask(ctx, g.to(c.Find(c.Owner(key))), &q, anySlots)
		if err == nil {
			return q.Record, nil
		}
		if errors.Is(err, errors.ErrUnsupported) {
			return nil, fmt.Errorf("%w: a touched item has moved to a shard of an earlier release", watch.ErrCompacted)
		}
		if !errors.Is(err, backend.ErrSharded) || !chans.Sleep(ctx, pollPause) {
			break
		}
	}
	return nil, cmp.Or(caller.Err(), watch.ErrStopped)
}
