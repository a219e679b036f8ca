package gateway

import (
	"context"
	"errors"
	"sync"

	"weensydb/internal/backend"
	"weensydb/internal/chans"
	"weensydb/internal/cluster/shard"
	"weensydb/lock"
	"weensydb/store"
)

// An Attempt loads a backup into a database that was founded for that. It is safe for concurrent use.
type Attempt struct {
	gateway *Gateway
	token   uint64 // from shard.Reset
	after   store.Numbers

	mu       sync.Mutex // guards messages, while a block of them is loaded
	messages uint64     // loaded so far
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
	items, err := divide(a.gateway.Catalog(), block, func(record *store.Record) error {
		if kind := record.Effects[0].Kind; kind != store.Kind(lock.Sent) && kind != store.Kind(lock.Enqueued) {
			return store.ErrRecord
		}
		messages = store.AppendItem(messages, 0, record)
		count++
		return nil
	})
	if err == nil && count > 0 {
		err = a.loadMessages(ctx, messages, count)
	}
	if err != nil {
		return err
	}
	return a.gateway.load(ctx, a.token, a.after, items)
}

// loadMessages repeats a block of count messages until shard 0 has all of it.
func (a *Attempt) loadMessages(ctx context.Context, block []byte, count uint64) error {
	a.mu.Lock()
	defer a.mu.Unlock()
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
		if err == nil {
			a.messages += count
		}
		if !errors.Is(err, backend.ErrUnavailable) || !chans.Sleep(ctx, raisePause) {
			return err
		}
	}
}
