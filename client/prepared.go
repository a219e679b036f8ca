package client

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"weensydb/wire"
)

// PreparedTx is a transaction that waits for CommitPrepared or AbortPrepared.
type PreparedTx struct {
	Name string
	Age  time.Duration
	Keys []string // that it holds
}

// Prepare is Update up to the point of no return, for a transaction that others take part in,
// such as other databases. What f has decided is durable then, but has not happened: that is for
// CommitPrepared or AbortPrepared to say, from anywhere and at any time. Until then all of keys
// are held: who wants to read or change one waits, and gets ErrHeld if it takes too long.
//
// The name is as that of a key, and no other transaction may have had it lately: otherwise the
// error is ErrDecided. If it is ErrUnknownOutcome, abort.
func (cl *Client) Prepare(ctx context.Context, name string, keys []string, f func(tx *Tx) error) error {
	if name == "" || len(keys) == 0 {
		return &OpError{"Prepare", name, ErrKey}
	}
	return Transact(ctx, network{cl}, name, keys, f)
}

// CommitPrepared lets a prepared transaction happen, all of it at one instant. It can be called
// again if its outcome was unknown. It returns ErrDecided if the transaction was aborted, and
// ErrNotFound if nobody knows it: either it was never prepared, or it has ended long ago.
func (cl *Client) CommitPrepared(ctx context.Context, name string) error {
	c := newCall(wire.ReplyCommitted)
	c.request = protocol.AppendCommitPrepared(c.request, name)
	return cl.settle(ctx, "CommitPrepared", name, c)
}

// AbortPrepared ends a prepared transaction of which nothing happens. It can be called again,
// and for one that was never prepared: that is refused if it comes later. It returns ErrDecided
// if the transaction was committed.
func (cl *Client) AbortPrepared(ctx context.Context, name string) error {
	c := newCall(wire.ReplyOK)
	c.request = protocol.AppendAbortPrepared(c.request, name)
	return cl.settle(ctx, "AbortPrepared", name, c)
}

func (cl *Client) settle(ctx context.Context, op, name string, c *call) error {
	defer c.release()
	c.ours, c.known = true, true
	return cl.ask(ctx, op, c, name)
}

// Prepared returns the transactions that are prepared, oldest first.
func (cl *Client) Prepared(ctx context.Context) ([]PreparedTx, error) {
	var all []PreparedTx
	err := cl.acrossFailover(ctx, func() (err error) {
		all, err = cl.listPrepared(ctx)
		return err
	})
	if err != nil {
		return nil, &OpError{"Prepared", "", err}
	}
	return all, nil
}

// listPrepared takes the list from a connection of its own, since it may be long.
func (cl *Client) listPrepared(ctx context.Context) (all []PreparedTx, err error) {
	if err := cl.check(ctx, nil); err != nil {
		return nil, err
	}
	n, err := cl.connect(ctx, inputRoom)
	if err != nil {
		return nil, err
	}
	defer n.Close()
	defer context.AfterFunc(ctx, func() { n.Close() })()
	_, err = n.Write(protocol.AppendListPrepared(nil))
	for err == nil {
		var r wire.Reply
		if err = n.next(&r); err != nil {
			break
		}
		switch r.Kind {
		case wire.ReplyHeld:
			all, err = addHeld(all, &r)
		case wire.ReplyEnd:
			return all, nil
		default:
			err = cmp.Or(outcome(&r), wire.ErrReply)
		}
	}
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	return nil, err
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
