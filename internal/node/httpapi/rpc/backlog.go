package rpc

import (
	"context"
	"log/slog"
	"time"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/backend/audit"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

const (
	maxRemoved      = 500       // messages in a call; each takes two steps of its transaction
	maxRemovedBytes = 256 << 10 // of their bodies, after which it leases no more
	removalLease    = 30 * time.Second
)

// A removal is a call of RemoveMessages. It leases the messages, and acknowledges and sends them in a transaction.
type removal struct {
	*call
	request *api.RemoveMessagesRequest
	reply   api.RemoveMessagesResponse
	leased  []leasedMessage // and not removed yet
}

type leasedMessage struct {
	lock.Decision
	due     time.Time // when its delay ends; zero if it was ready
	skipped uint32    // messages of the page that precede it
}

func serveRemoveMessages(c *call, m *api.RemoveMessagesRequest) (*api.RemoveMessagesResponse, error) {
	if err := c.checkNames(wire.Take, m.Mailbox); err != nil {
		return nil, err
	}
	if m.Target != nil {
		if err := c.checkNames(wire.Send, *m.Target); err != nil {
			return nil, err
		}
	}
	if m.Last <= m.After {
		return nil, errInvalid("last must be above after")
	}
	c.unobserve()
	if m.Target == nil && c.byOperator() {
		c.options.Audit.Requested(c.action(wire.Purge.String(), slog.String("of", "mailboxes"),
			audit.Text("name", []byte(m.Mailbox)), slog.Uint64("after", m.After), slog.Uint64("last", m.Last)))
	}
	r := &removal{call: c, request: m}
	defer r.giveBack()
	if err := r.leasePage(); err != nil {
		return nil, err
	}
	return &r.reply, r.commitPage()
}

// leasePage leases the next messages, and sets the position of the next page.
func (r *removal) leasePage() error {
	m, began, bytes := r.request, time.Now(), 0
	for r.reply.NextAfter = m.After; ; {
		message, err := r.leaseNext()
		switch {
		case lacksRoom(err) && len(r.leased) > 0:
			return nil
		case err != nil, r.reply.NextAfter == 0:
			return err
		case message == nil:
			r.reply.Skipped++
		default:
			r.leased = append(r.leased, *message)
			bytes += len(message.Body)
		}
		if r.reply.NextAfter == m.Last {
			r.reply.NextAfter = 0
			return nil
		}
		full := len(r.leased) == min(pageSize(m.PageSize), maxRemoved) || bytes >= maxRemovedBytes
		if full || time.Since(began) > maxPeekTime {
			return nil
		}
		r.noWait = len(r.leased) > 0 // calls that wait for memory while they hold some would block each other
	}
}

// leaseNext advances NextAfter to the next message in the range, or to 0. It returns nil if that must stay.
func (r *removal) leaseNext() (*leasedMessage, error) {
	m, used := r.request, r.used
	found, err := r.peek(m.Mailbox, r.reply.NextAfter)
	r.used = used // the lease returns the body again
	switch {
	case isBusy(err), err == nil && found.Number > m.Last:
		r.reply.NextAfter = 0
		return nil, nil
	case err != nil:
		return nil, err
	case found.State == api.PeekedMessage_STATE_LEASED, found.State == api.PeekedMessage_STATE_DELAYED && !m.Delayed:
		r.reply.NextAfter = found.Number
		return nil, nil
	}
	if err := r.reserve(2 * stepCost); err != nil {
		return nil, err
	}
	message := &leasedMessage{skipped: r.reply.Skipped}
	if found.Delay != nil {
		message.due = time.Now().Add(found.Delay.AsDuration())
	}
	lease := lock.Request{Op: lock.Reserve, Names: []string{m.Mailbox}, Number: found.Number, TTL: removalLease.Milliseconds()}
	if message.Decision, err = r.finish(lease); isBusy(err) { // a worker was faster
		message = nil
	} else if err != nil {
		return nil, err
	}
	r.reply.NextAfter = found.Number
	return message, nil
}

func isBusy(err error) bool { return api.FailureOf(err).GetReason() == api.Reason_REASON_BUSY }

// commitPage removes the leased messages. If the target has room for only the first of them, it ends the page there.
func (r *removal) commitPage() error {
	n := len(r.leased)
	if n == 0 {
		return nil
	}
	err := r.commit(r.leased)
	for n > 1 && lacksRoom(err) {
		n /= 2
		err = r.commit(r.leased[:n])
	}
	if err != nil {
		return err
	}
	if last := r.leased[n-1]; n < len(r.leased) {
		r.reply.NextAfter, r.reply.Skipped = last.Number, last.skipped
	}
	r.reply.Removed, r.leased = uint32(n), r.leased[n:]
	return nil
}

func lacksRoom(err error) bool {
	reason := api.FailureOf(err).GetReason()
	return reason == api.Reason_REASON_MAILBOX_FULL || reason == api.Reason_REASON_NO_MEMORY
}

func (r *removal) commit(messages []leasedMessage) error {
	tx := new(store.Transaction)
	for _, message := range messages {
		tx.Requests = append(tx.Requests, backend.Coordinate(r.about(lock.Ack, &message)))
		if target := r.request.Target; target != nil {
			tx.Requests = append(tx.Requests, backend.Send(*target, message.Body, 0))
		}
	}
	tx.Outcomes = make([]store.Outcome, len(tx.Requests))
	req := store.Request{Op: store.Transact, Tx: tx}
	res, err := r.execute(req)
	if err != nil {
		return err
	}
	return statusError(backend.Step(&req), &res.Outcome)
}

// finish executes a request also if the caller has left, because a lease that nobody knows of ends a delay.
func (r *removal) finish(request lock.Request) (lock.Decision, error) {
	caller := r.ctx
	ctx, cancel := context.WithTimeout(context.WithoutCancel(caller), removalLease)
	defer cancel()
	r.ctx = ctx
	defer func() { r.ctx = caller }()
	return r.coordinate(request, nil)
}

// giveBack ends the remaining leases. Those that it cannot end expire.
func (r *removal) giveBack() {
	for _, message := range r.leased {
		yield := r.about(lock.Yield, &message)
		yield.TTL = max(0, time.Until(message.due).Milliseconds())
		_, err := r.finish(yield)
		if err != nil && api.FailureOf(err).GetReason() != api.Reason_REASON_LEASE_LOST {
			return
		}
	}
}

func (r *removal) about(op lock.Op, message *leasedMessage) lock.Request {
	return lock.Request{Op: op, Names: []string{r.request.Mailbox}, Number: message.Number, Token: message.Token}
}
