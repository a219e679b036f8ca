package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"weensydb/internal/base/errs"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/hook"
	"weensydb/internal/wire"
)

// ask sends c, whose request names keys, and returns what went wrong, or what its
// one reply says.
func (cl *Client) ask(ctx context.Context, op string, c *call, keys ...string) (err error) {
	defer hook.Start(ctx, cl.config.Hook, op, keys...).End(&err)
	if !c.harmless && !c.known {
		c.writes = append(c.writes, 0)
	}
	switch err = cl.do(ctx, c, keys); {
	case err != nil:
	case c.refusal != nil:
		err = c.failure(c.refusal)
	case c.answers[0].err == ErrDecided: // a decision is final, so no attempt has succeeded
		err = ErrDecided
	default:
		err = c.failure(c.answers[0].err)
	}
	if err != nil {
		return &OpError{op, strings.Join(keys, " "), err}
	}
	return nil
}

// do sends c, whose request names keys, and waits until it is answered. If the
// connection breaks, what was not sent, or was declined by a node that does not lead, goes
// over another. What was sent is sent again
// only if it is a read, or has a stamp or an ID: a Set, say, that has happened before somebody
// else's must not happen again after it. While a prepared transaction holds a key it is asked
// again and again.
func (cl *Client) do(ctx context.Context, c *call, keys []string) error {
	began, retry := time.Now(), handshake.NewBackoff(firstRetry, maxRetry)
	if !c.posted.IsZero() {
		began = c.posted
	}
	c.began = began
	timeout := cl.config.Timeout
	c.alarm.set(began.Add(timeout))
	defer c.stopWaiting()
	if len(c.writes) > 0 {
		c.batch.Session, c.batch.Insists = cl.sessions.take(), cl.config.ExactlyOnce
	}
	forShardZero := c.want == wire.ReplyExchanged && cl.stampsSpanSlots(keys[0], keys[1])
	if !c.ours && !forShardZero { // otherwise keys may name locks, mailboxes or a transaction
		c.shard = cl.shardOf(keys...)
	}
	if c.posted.IsZero() {
		c.deadline = deadlineOf(ctx, began.Add(timeout))
	}
	for sent := 0; ; c.deadline = (time.Time{}) {
		var err, again error
		if !c.posted.IsZero() {
			c.posted = time.Time{}
			err = cl.awaitReply(ctx, c)
		} else if err = c.check(ctx, keys); err == nil {
			err = cl.try(ctx, c)
		}
		if err == nil && c.err == nil && len(c.writes) > 0 {
			again = c.reviewStamps()
		}
		switch {
		case err != nil:
			return c.failure(err)
		case again != nil:
			if isRejected(again) || time.Since(began) > timeout-min(2*maxRetry, timeout/2) {
				return c.failure(again)
			}
			retry.Pause(ctx)
			continue
		case c.partial && len(c.answers) > 0 && !c.tried && (c.err == nil || c.unsent || errors.Is(c.err, handshake.ErrNoLeader)):
			return nil
		case c.err == nil && c.refusedWith(ErrHeld) && time.Since(began) < timeout-2*maxRetry:
			if !retry.Pause(ctx) {
				return c.failure(fmt.Errorf("%w: %w", ErrHeld, ctx.Err()))
			}
			continue
		case c.err == nil && len(c.answers) == 0 && isRejected(c.refusal):
			return c.failure(c.refusal)
		case c.err == nil:
			return nil
		case c.unsent:
			continue
		}
		c.tried = true
		if c.batch.Lose() {
			continue
		}
		c.resent = true
		// That all connections break together explains no more than so many failures.
		if !cl.isFailover(c.err) {
			sent++
		}
		if !c.harmless && !c.known || sent > cl.config.Conns+1 {
			return c.failure(cl.breaker.lost(c))
		}
	}
}

// check says why nothing can be sent, or which key is invalid.
func (cl *Client) check(ctx context.Context, keys []string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if cl.life.Err() != nil {
		return ErrClosed
	}
	for _, key := range keys {
		if err := checkKey(key); err != nil {
			return err
		}
	}
	return cl.breaker.err()
}

// checkKey says what is wrong with the key of an item.
func checkKey(key string) error {
	if key == "" || len(key) > wire.MaxKeyLen {
		return errs.At(key, fmt.Errorf("%w: %w", ErrKey, wire.ErrKeyLength))
	}
	return nil
}

// check is Client.check before an attempt of c. The keys of a call that is ours are names, which have no encoding.
func (c *call) check(ctx context.Context, keys []string) error {
	for _, key := range keys {
		if c.ours {
			if err := checkName(key); err != nil {
				return err
			}
		} else if wire.NeedsBase64(key) && len(key) > len(c.encoded) {
			c.encoded = key
		}
	}
	return c.client.check(ctx, keys)
}

// checkSize refuses what no server takes. It must not be sent: a server that does not believe
// a length takes what is behind it for requests.
func checkSize(key string, value []byte) error {
	if len(value) > maxItemSize-len(key) {
		return fmt.Errorf("%w: %d bytes, and no server accepts more than %d", ErrTooLarge, len(key)+len(value), maxItemSize)
	}
	return nil
}

// try hands c to a connection and waits until that has answered it, or has failed.
func (cl *Client) try(ctx context.Context, c *call) error {
	c.queue()
	q := cl.queueOf(c.shard)
	if err := cl.enqueue(ctx, q, c); err != nil {
		c.release()
		return err
	}
	if q.life.Err() != nil {
		q.refuseQueued() // its owner may have done so before c was there
	}
	return cl.awaitReply(ctx, c)
}

// awaitReply waits until a connection has answered c, which is queued, or has failed.
func (cl *Client) awaitReply(ctx context.Context, c *call) error {
	var err error
	select {
	case finished := <-c.done:
		if finished {
			return nil
		}
		err = cl.late()
	case <-ctx.Done():
		err = ctx.Err()
	}
	if !c.leave() {
		c.tried = true
		c.noteOverdue()
	}
	return err
}

// enqueue passes c to the connections of q.
func (cl *Client) enqueue(ctx context.Context, q *callQueue, c *call) error {
	queued := q.tryEnqueue(c) // usually there is space, and this costs far less than the full select
	if queued {
		return nil
	}
	select {
	case q.calls <- c:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-c.done: // the alarm, since no connection has c
		return cl.late()
	case <-q.life.Done():
		c.take()
		c.fail(ErrClosed, true)
		return nil
	}
}

// tryEnqueue passes c to the connections of q if that needs no wait, and reports whether it has.
func (q *callQueue) tryEnqueue(c *call) bool {
	queued := q.split.tryEnqueue(c)
	if queued {
		return true
	}
	select {
	case q.calls <- c:
		return true
	default:
		return false
	}
}

// late is the error of an operation that has taken too long.
func (cl *Client) late() error {
	if cl.breaker != nil {
		return cl.breaker.late(cl.config.Timeout)
	}
	if trouble := cl.trouble.Load(); trouble != nil {
		return fmt.Errorf("%w: %w", context.DeadlineExceeded, *trouble)
	}
	return context.DeadlineExceeded
}

// refuseQueued ends the calls that no connection will take any more.
func (q *callQueue) refuseQueued() {
	refuseAll(q.calls)
	refuseAll(q.split.reads.calls)
	refuseAll(q.split.writes.calls)
}

// refuseAll returns the queued calls to their callers, who queue them again unless the Client is closed.
func refuseAll(calls <-chan *call) {
	for {
		select {
		case c := <-calls:
			if c.take() {
				c.fail(ErrClosed, true)
			}
		default:
			return
		}
	}
}
