package remote

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/wire"
)

// ErrQueued is the result of a request that was queued in a transaction.
var ErrQueued = errors.New("QUEUED")

// Transaction is the client's record of an open transaction.
type Transaction struct {
	Failed bool // the server rejected a request, so a commit will abort
	began  time.Time
	queued []queuedRequest
	sent   []sentRequest // from begin on, to be repeated after a change of leader

	deferring bool // a command is running in Defer
	deferred  []deferredCommand
	unsent    []sentRequest // of the deferred commands
}

// A queuedRequest says how to read the reply that a request gets at commit.
type queuedRequest struct {
	dialect wire.Dialect
	handle  func(*wire.Reply) error // nil: the default of Finish
}

// Len returns the number of queued requests.
func (t *Transaction) Len() int { return len(t.queued) }

// add records a queued request, and returns ErrQueued.
func (t *Transaction) add(dialect wire.Dialect) error {
	t.queued = append(t.queued, queuedRequest{dialect: dialect})
	return ErrQueued
}

// timedSize is the size from which a server may apply its request timeout to a whole transaction.
// Its limit is a buffer of 2 KiB, which it can reach with fewer bytes.
const timedSize = 1 << 10

// TimeoutAdvice returns a clause to append to the message that the server has closed the
// connection, which it does without a reason. It is empty if the transaction is too small to time out.
func (t *Transaction) TimeoutAdvice() string {
	size := 0
	for _, s := range t.sent {
		size += len(s.request)
	}
	if size < timedSize {
		return ""
	}
	return fmt.Sprintf("; the transaction had been open for %v, and a server closes one over 2 KiB that outlasts its "+
		"--request-timeout (30s by default): split the transaction, or raise that timeout", time.Since(t.began).Round(time.Millisecond))
}

// onCommit sets the handler for the reply to the request that was queued last.
func (t *Transaction) onCommit(handle func(*wire.Reply) error) {
	t.queued[len(t.queued)-1].handle = handle
}

// Begin starts a transaction. Later requests return ErrQueued.
func (c *Client) Begin() error {
	begin := c.Dialect.AppendBegin(nil)
	if _, err := c.Line(begin, wire.ReplyOK); err != nil {
		return err
	}
	c.Transaction = &Transaction{began: time.Now(), sent: []sentRequest{c.record(begin)}}
	return nil
}

// Transact commits the requests that queue makes as one transaction, and discards their results. It sends them together,
// and returns the first failure, so queue ignores errors.
func (c *Client) Transact(queue func()) error {
	if err := c.Begin(); err != nil {
		return err
	}
	c.Defer(func() error {
		queue()
		return nil
	})
	failure := cmp.Or(c.Flush()...)
	if failure == nil {
		_, failure = c.Finish("", func([]byte) error { return nil })
	} else if !c.Broken {
		_, err := c.Abort()
		c.Broken = err != nil // the server may still be queuing
	}
	c.Transaction = nil
	return failure
}

// Abort discards the open transaction and returns the reply line.
func (c *Client) Abort() (string, error) {
	t := c.Transaction
	c.Transaction = nil
	r, err := c.deliverOne(c.record(c.Dialect.AppendAbort(nil)), t)
	if err == nil {
		r, err = c.want(r, wire.ReplyOK)
	}
	if err != nil {
		return "", err
	}
	return string(r.Line), nil
}

// Finish commits the transaction, or prepares it if name is not empty. It passes each
// result that has no handler of its own, and then the final line, to show. If the
// transaction aborted, failed is the number of the request that caused it, from 1.
func (c *Client) Finish(name string, show func([]byte) error) (failed int, err error) {
	var queued []queuedRequest
	t := c.Transaction
	if t != nil {
		queued, c.Transaction = t.queued, nil
	}
	request := c.Dialect.AppendCommit(nil)
	if name != "" {
		request = c.Dialect.AppendPrepare(nil, name)
	} else if c.RequestID != "" {
		request = c.Dialect.AppendCommitOnce(nil, c.RequestID)
	}
	queued = append(queued, queuedRequest{dialect: c.Dialect})
	r, err := c.deliverOne(sentRequest{dialect: queued[0].dialect, request: request, timeout: c.Timeout}, t)
	defer func(current wire.Dialect) { c.Dialect = current }(c.Dialect)
	for i, q := range queued {
		c.Dialect = q.dialect // a reply uses the protocol of its request
		if i > 0 {
			r, err = c.Receive()
		}
		if err != nil {
			return 0, err
		}
		switch r.Kind {
		case wire.ReplyAborted:
			return int(r.Number), c.rejected(r)
		case wire.ReplyError, wire.ReplyClientError, wire.ReplyServerError: // no transaction, or outcome unknown
			return 0, c.rejected(r)
		case wire.ReplyCommitted, wire.ReplyPrepared:
			return 0, show(r.Line)
		}
		if err := c.result(r, q, show); err != nil {
			c.Broken = true // replies remain unread
			return 0, err
		}
	}
	c.Broken = true
	return 0, exit.Unreachable("%s: the transaction has more replies than requests", c.Addr)
}

// result handles the reply to one queued request.
func (c *Client) result(r *wire.Reply, q queuedRequest, show func([]byte) error) (err error) {
	switch {
	case q.handle != nil:
		err = q.handle(r)
	case r.Kind == wire.ReplyValue, r.Kind == wire.ReplyMetaValue:
		err = show(r.Data)
	case r.Kind == wire.ReplyEnd, r.Kind == wire.ReplyMetaMiss:
		err = show([]byte(NotFound))
	case r.Kind == wire.ReplyMetaHeader:
		err = show([]byte(deleted))
	case r.Kind == wire.ReplyStored && c.Listener == wire.Memcache: // which prints no item IDs
		word, _, _ := bytes.Cut(r.Line, []byte(" "))
		err = show(word)
	default:
		err = show(r.Line)
	}
	if err == nil && r.Kind == wire.ReplyValue {
		_, err = c.next(wire.ReplyEnd)
	}
	return err
}
