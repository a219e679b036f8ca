package client

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"weensydb/internal/clients/hook"
	"weensydb/internal/wire"
)

// A PreparedTx describes a transaction that is waiting for CommitPrepared or AbortPrepared.
type PreparedTx struct {
	Name string
	Age  time.Duration
	Keys []string // the keys that it holds
}

// Prepare is the first phase of a two-phase commit. It runs f as Update does, and makes the changes
// durable without applying them. CommitPrepared or AbortPrepared ends the transaction later, from
// any process. Until then the transaction holds all of keys, and any others that f has used: other
// reads and writes of them wait, and fail with ErrHeld if they time out.
//
// For valid names, see [ErrKey]. If a recent transaction had the same name, Prepare returns
// ErrDecided. After ErrUnknownOutcome, call AbortPrepared.
func (cl *Client) Prepare(ctx context.Context, name string, keys []string, f func(tx *Tx) error) (err error) {
	defer hook.Start(ctx, cl.config.Hook, "Prepare", name).End(&err)
	if name == "" {
		return &OpError{"Prepare", name, ErrKey}
	}
	return Transact(ctx, network{cl}, name, keys, f)
}

// CommitPrepared commits a prepared transaction atomically. It is safe to retry after
// ErrUnknownOutcome. It returns ErrDecided if the transaction was aborted, and ErrNotFound if it
// was never prepared or ended so long ago that its outcome is no longer recorded.
func (cl *Client) CommitPrepared(ctx context.Context, name string) error {
	c := cl.newCall(wire.CommitPrepared, wire.ReplyCommitted)
	c.request = protocol.AppendCommitPrepared(c.request, name)
	return cl.settle(ctx, "CommitPrepared", name, c)
}

// AbortPrepared aborts a prepared transaction and discards its changes. It is safe to retry. For an
// unknown name it succeeds, and a later Prepare with that name is rejected. It returns ErrDecided
// if the transaction was committed.
func (cl *Client) AbortPrepared(ctx context.Context, name string) error {
	c := cl.newCall(wire.AbortPrepared, wire.ReplyOK)
	c.request = protocol.AppendAbortPrepared(c.request, name)
	return cl.settle(ctx, "AbortPrepared", name, c)
}

func (cl *Client) settle(ctx context.Context, op, name string, c *call) error {
	defer c.release()
	c.ours = true
	return cl.ask(ctx, op, c, name)
}

// Prepared returns the prepared transactions, oldest first.
func (cl *Client) Prepared(ctx context.Context) (_ []PreparedTx, err error) {
	defer hook.Start(ctx, cl.config.Hook, "Prepared").End(&err)
	var all []PreparedTx
	err = cl.acrossFailover(ctx, func() (err error) {
		all, err = cl.listPrepared(ctx)
		return err
	})
	return all, opError("Prepared", nil, err)
}

// listPrepared takes the list from a connection of its own, since it may be long.
func (cl *Client) listPrepared(ctx context.Context) (all []PreparedTx, err error) {
	if err := cl.check(ctx, nil); err != nil {
		return nil, err
	}
	request := func(*conn) []byte { return protocol.AppendListPrepared(nil) }
	err = cl.askAside(ctx, request, func(r *wire.Reply) (last bool, err error) {
		if r.Kind == wire.ReplyHeld {
			all, err = addHeld(all, r)
		} else if r.Kind != wire.ReplyEnd {
			err = cmp.Or(outcome(r), wire.ErrReply)
		}
		return r.Kind == wire.ReplyEnd, err
	})
	if err != nil {
		return nil, cmp.Or(ctx.Err(), err)
	}
	return all, nil
}

// The limits of a server, and so of the list that Prepared accepts.
const (
	maxPrepared     = 1024
	maxPreparedKeys = 2 * 1024 // a transaction has 1024 requests of up to two keys
)

var errLongList = fmt.Errorf("%w: more than %d prepared transactions, or %d keys in one", wire.ErrReply, maxPrepared, maxPreparedKeys)

// addHeld adds a line of the list, of which there is one for each key.
func addHeld(all []PreparedTx, r *wire.Reply) ([]PreparedTx, error) {
	if n := len(all); n == 0 || all[n-1].Name != string(r.Data) || len(r.Key) == 0 {
		all = append(all, PreparedTx{Name: string(r.Data), Age: time.Duration(r.TTL) * time.Millisecond})
	}
	last := &all[len(all)-1]
	if len(r.Key) > 0 {
		last.Keys = append(last.Keys, string(r.Key))
	}
	if len(all) > maxPrepared || len(last.Keys) > maxPreparedKeys {
		return nil, errLongList
	}
	return all, nil
}
