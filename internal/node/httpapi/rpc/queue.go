package rpc

import (
	"time"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
	"weensydb/internal/wire"
)

func serveReleaseAfter(c *call, m *api.ReleaseAfterRequest) (*api.ReleaseAfterResponse, error) {
	r, err := c.planLeased(wire.Release, m.Lease, m.Mailbox, m.Number, m.Token)
	if err != nil {
		return nil, err
	}
	if r.TTL, err = millis("delay", m.Delay, true); err != nil {
		return nil, err
	}
	r.Op = backend.LockOp(wire.Release, r.TTL)
	if m.Yield {
		r.Op = lock.Yield
	}
	_, err = c.coordinate(r, nil)
	return &api.ReleaseAfterResponse{}, err
}

// maxPeekTime ends a page early, because each of its messages may cost a round trip to the leader.
const maxPeekTime = time.Second

func servePeek(c *call, m *api.PeekRequest) (*api.PeekResponse, error) {
	if err := c.checkNames(wire.Peek, m.Mailbox); err != nil {
		return nil, err
	}
	c.unobserve()
	reply := &api.PeekResponse{NextAfter: m.After}
	for began, bytes := time.Now(), 0; ; {
		message, err := c.peek(m.Mailbox, reply.NextAfter)
		switch reason := api.FailureOf(err).GetReason(); {
		case reason == api.Reason_REASON_BUSY:
			reply.NextAfter = 0
			return reply, nil
		case reason == api.Reason_REASON_NO_MEMORY && len(reply.Messages) > 0:
			return reply, nil
		case err != nil:
			return nil, err
		}
		reply.Messages = append(reply.Messages, message)
		reply.NextAfter = message.Number
		bytes += itemOverhead + len(message.Body)
		full := len(reply.Messages) == pageSize(m.PageSize) || bytes >= maxListBytes
		if full || time.Since(began) > maxPeekTime {
			return reply, nil
		}
		c.noWait = true // calls that wait for memory while they hold some would block each other
	}
}

var messageStates = [...]api.PeekedMessage_State{
	lock.Ready:   api.PeekedMessage_STATE_READY,
	lock.Leased:  api.PeekedMessage_STATE_LEASED,
	lock.Delayed: api.PeekedMessage_STATE_DELAYED,
}

// peek returns the message that follows a number. It fails with BUSY if there is none.
func (c *call) peek(mailbox string, after uint64) (*api.PeekedMessage, error) {
	if err := c.reserve(replyCopies * itemOverhead); err != nil {
		return nil, err
	}
	d, err := c.coordinate(lock.Request{Op: lock.Peek, Names: []string{mailbox}, Number: after}, nil)
	if err != nil {
		return nil, err
	}
	message := &api.PeekedMessage{Number: d.Number, Body: d.Body, State: messageStates[d.State], Deliveries: d.Deliveries}
	if d.State == lock.Delayed {
		message.Delay = duration(d.Age)
	} else {
		message.Age = duration(d.Age)
	}
	return message, nil
}
