package gateway

import (
	"context"
	"errors"

	"weensydb/internal/backend"
	"weensydb/internal/chans"
	"weensydb/internal/cluster/shard"
	"weensydb/lock"
	"weensydb/store"
)

// An Attempt loads a backup into a database that was founded for that. It is not safe for concurrent use.
type Attempt struct {
	gateway  *Gateway
	token    uint64 // from shard.Reset
	after    store.Numbers
	messages uint64 // loaded so far
}

// BeginAttempt is BeginRestore for the attempt with a token.
func (g *Gateway) BeginAttempt(ctx context.Context, token uint64, after store.Numbers,
	sizes []int64) (*Attempt, error) {
	// The answer also brings the catalog that has the token.
	if _, err := g.command(ctx, shard.Command{Kind: shard.Verify, Attempt: token}); err != nil {
		return nil, err
	}
	return &Attempt{gateway: g, token: token, after: after}, g.beginRestore(ctx, token, after, sizes)
}

// Restore stores the items of a block in the format of a snapshot, and sends its messages again.
func (a *Attempt) Restore(ctx context.Context, block []byte) error {
	var messages []byte
	var count uint64
	err := backend.EachRecord(block, func(_ uint64, record *store.Record) error {
		switch record.Effects[0].Kind {
		case store.Put:
		case store.Kind(lock.Sent), store.Kind(lock.Enqueued):
			messages = store.AppendItem(messages, 0, record)
			count++
		default:
			return store.ErrRecord
		}
		return nil
	})
	if err == nil && count > 0 {
		err = a.loadMessages(ctx, messages)
	}
	if err != nil {
		return err
	}
	a.messages += count
	return a.gateway.load(ctx, a.token, a.after, block)
}

// loadMessages repeats a block until shard 0 has all of it.
func (a *Attempt) loadMessages(ctx context.Context, block []byte) error {
	g := a.gateway
	ctx, cancel := context.WithTimeout(ctx, 3*g.config.Wait)
	defer cancel()
	for {
		c := g.Catalog()
		if err := c.CheckAttempt(a.token); err != nil {
			return err
		}
		reply := g.message(ctx, c.Find(0), shard.LoadMessages(c.Version, a.messages, block))
		_, err := shard.ParseLoaded(reply, nil)
		if !errors.Is(err, backend.ErrUnavailable) || !chans.Sleep(ctx, raisePause) {
			return err
		}
	}
}
