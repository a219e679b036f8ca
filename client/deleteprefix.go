package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/hook"
	"weensydb/internal/wire"
)

// DeletePrefix deletes the items whose keys begin with prefix, and returns their number. When it
// succeeds, no such item from before the call remains. An empty prefix fails with ErrKey.
//
// It is not atomic: after an error some items may have been deleted. If its reply is lost, it returns
// ErrUnknownOutcome, and is not repeated, because the first request may still be deleting, also items that are
// stored later. Call it again if that does no harm.
//
// It finds the keys as [Client.List] does, so its cost follows their number once the server has sorted them. It
// uses a connection of its own, and a deadline of ctx replaces Config.Timeout. memcached does not support it.
func (cl *Client) DeletePrefix(ctx context.Context, prefix string) (deleted int, err error) {
	defer hook.Start(ctx, cl.config.Hook, "DeletePrefix", prefix).End(&err)
	if err = cl.check(ctx, nil); err == nil && (prefix == "" || len(prefix) > wire.MaxKeyLen) {
		err = fmt.Errorf("%w: a prefix must have 1 to %d bytes", ErrKey, wire.MaxKeyLen)
	}
	if err == nil {
		deleted, err = cl.deletePrefix(ctx, prefix)
	}
	return deleted, opError("DeletePrefix", []string{prefix}, err)
}

// deletePrefix repeats the request while a key is held, or a node declines it.
func (cl *Client) deletePrefix(ctx context.Context, prefix string) (deleted int, err error) {
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(cl.config.Timeout)
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	defer context.AfterFunc(cl.life, cancel)()
	for retry := handshake.NewBackoff(firstRetry, maxRetry); ; {
		n, failed := cl.tryDeletePrefix(ctx, prefix, deadline)
		deleted += n
		switch {
		case failed == nil:
			return deleted, nil
		case cl.life.Err() != nil:
			return deleted, unknownIf(errors.Is(failed, ErrUnknownOutcome), ErrClosed)
		case err != nil && ctx.Err() != nil: // the previous attempt has the cause
			return deleted, fmt.Errorf("%w: %w", err, failed)
		case failed != ErrHeld && (errors.Is(failed, ErrUnknownOutcome) || isUnavailable(failed) || !cl.isFailover(failed)):
			return deleted, failed
		}
		if err = failed; !retry.Pause(ctx) {
			return deleted, fmt.Errorf("%w: %w", err, ctx.Err())
		}
	}
}

func (cl *Client) tryDeletePrefix(ctx context.Context, prefix string, deadline time.Time) (deleted int, err error) {
	n, err := cl.connect(ctx, waitRoom)
	if err != nil {
		return 0, cmp.Or(ctx.Err(), err)
	}
	defer n.Close()
	defer context.AfterFunc(ctx, func() { n.Close() })()
	n.Timeout += time.Until(deadline) // ctx ends first
	var r wire.Reply
	switch err := n.Ask(protocol.AppendDeletePrefix(nil, prefix), &r); {
	case err != nil:
		return 0, unknownIf(err != handshake.ErrNoLeader, cmp.Or(ctx.Err(), err))
	case r.Kind == wire.ReplyDeletedPrefix:
		return int(r.Number), nil
	case !isError(&r):
		return 0, unknownIf(true, wire.ErrReply)
	}
	line, deleted := wire.ParsePartialError(string(r.Line))
	return deleted, refusal(line)
}
