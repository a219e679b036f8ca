package client

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"weensydb/wire"
)

// HeldLock describes a lock that is held.
type HeldLock struct {
	Name    string
	Fence   uint64        // the fencing token of its grant
	TTL     time.Duration // the remaining time of the lease
	Waiters int
}

// Locks returns the held locks whose names begin with prefix, in order of their names.
func (cl *Client) Locks(ctx context.Context, prefix string) ([]HeldLock, error) {
	c := cl.newCall(wire.ReplyLock)
	defer c.release()
	c.ours, c.harmless = true, true
	c.request = protocol.AppendLocks(c.request, prefix)
	var check []string
	if prefix != "" {
		check = []string{prefix}
	}
	if err := cl.ask(ctx, "Locks", c, check...); err != nil {
		return nil, err
	}
	var held []HeldLock
	for _, a := range c.answers[:len(c.answers)-1] {
		held = append(held, HeldLock{string(a.value), a.id, time.Duration(a.ttl) * time.Millisecond, int(a.number)})
	}
	return held, nil
}

// maxListedLocks limits the memory that a reply to Locks can take.
const maxListedLocks = 1 << 20

// acceptLock is accept for Locks. It keeps an answer for each lock, and one for the end of the
// list. An error replaces the whole list.
func (c *call) acceptLock(r *wire.Reply) (last bool, err error) {
	switch {
	case r.Kind == wire.ReplyLock && len(c.answers) == maxListedLocks:
		return false, fmt.Errorf("%w: more than %d locks", wire.ErrReply, maxListedLocks)
	case r.Kind == wire.ReplyLock:
		c.answers = append(c.answers, answer{value: bytes.Clone(r.Key), id: r.ID, ttl: r.TTL, number: r.Number})
		return false, nil
	case r.Kind == wire.ReplyEnd:
		c.answers = append(c.answers, answer{})
		return true, nil
	case isError(r):
		c.answers = append(c.answers[:0], answer{err: outcome(r)})
		return true, nil
	}
	return false, wire.ErrReply
}

// Coordinator returns the low-level interface that Mutex and Mailbox are built on. It is for
// libraries that manage their own leases, such as package naming.
func (cl *Client) Coordinator() Coordinator { return network{cl} }
