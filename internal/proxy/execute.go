package proxy

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

// departureGrace is how long a batch waits for news that the client of an overdue write has left.
const departureGrace = 10 * time.Millisecond

var (
	errUnknownOutcome = errors.New("the outcome of a write is unknown")
	errEarlierWrite   = errors.New("an earlier write to the same key is still in progress")
	errCutOff         = errors.New("the proxy has stopped")
)

// An execution is the attempts to have some requests of a session answered.
type execution struct {
	*session
	first    *batch    // its place stands for all requests
	requests []request // that are unanswered

	since    time.Time     // of the last reply, or of the start
	deserted bool          // only quiet writes are left, because the client has given up
	graced   bool          // it has waited for departureGrace
	lease    time.Duration // the least that the next attempt needs
	refused  error         // why the client is to be closed, once the node has answered everything
}

// execute puts the replies to requests into the output. After an error the client must be closed.
func (s *session) execute(first *batch, requests []request) (unanswered []request, err error) {
	e := execution{session: s, first: first, requests: requests, since: time.Now(), lease: shortLease}
	backoff := handshake.NewBackoff(minPause, maxPause)
	for e.answerLocal(); len(e.requests) > 0; e.answerLocal() {
		t := s.listener.target.Load()
		u, err := e.acquire(t)
		switch {
		case chans.IsClosed(s.listener.cutOff) && err != nil:
			return e.requests, errCutOff
		case err == errInterrupted:
			continue
		case err != nil:
			return e.requests, err
		}
		reused := !u.idleSince.IsZero()
		if err = e.attempt(u); err == nil {
			continue
		}
		switch {
		case errors.Is(err, errUnknownOutcome), e.refused != nil, s.out.torn, time.Now().After(e.deadline(t)):
			return e.requests, errors.Join(e.refused, err)
		case errors.Is(err, errRefused):
			e.markPipeline()
			backoff.Pause(t.life)
		case !reused: // otherwise each failure removes a connection that may have been stale
			backoff.Pause(t.life)
		}
		s.listener.counters.Retries.Add(1)
	}
	return nil, e.refused
}

// markPipeline adds a hidden no-op if the last request is a quiet write. An overloaded node refuses no write that is
// followed by another request, and would not have refused this one in its quiet form.
func (e *execution) markPipeline() {
	if !e.requests[len(e.requests)-1].quietWrite() {
		return
	}
	noop := request{data: []byte("mn\r\n"), kind: read, hides: hideAll}
	if e.first.dialect == wire.Binary {
		noop.data = newPacket(opNoop, nil, "", "")
	}
	e.requests = append(e.requests, noop)
}

// answerLocal answers the leading local requests. Once the client has given up, it also drops all but quiet writes.
func (e *execution) answerLocal() {
	if !e.deserted && chans.IsClosed(e.gaveUp) {
		e.deserted = true
		e.requests = slices.DeleteFunc(e.requests, func(q request) bool { return !q.quietWrite() && !q.mayLogIn() })
	}
	e.skipLocal()
}

func (e *execution) skipLocal() {
	for len(e.requests) > 0 && e.requests[0].kind == local {
		if e.refused == nil {
			e.out.write(e.requests[0].data)
			e.out.endReply()
		}
		e.requests = e.requests[1:]
	}
}

// deadline returns until when the requests are held. In a long outage, only quiet writes wait in full, so that an
// application does not run out of workers.
func (e *execution) deadline(t *target) time.Time {
	if t.down() && !slices.ContainsFunc(e.requests, request.quietWrite) {
		return e.since.Add(t.Timeout / 10)
	}
	return e.since.Add(t.Timeout)
}

// interruption returns the channel that ends a wait with errInterrupted.
func (e *execution) interruption() <-chan struct{} {
	if e.deserted {
		return nil
	}
	return e.gaveUp
}

// acquire waits for earlier writes, and then for a connection.
func (e *execution) acquire(t *target) (*upstream, error) {
	if err := e.awaitEarlier(t); err != nil {
		return nil, err
	}
	if e.login != nil {
		return e.ownConnection()
	}
	return t.pool(e.first.dialect).borrow(e.deadline(t), e.interruption())
}

func (e *execution) awaitEarlier(t *target) error {
	for {
		left, certain := e.listener.order.blocker(&e.first.place)
		switch {
		case left == nil, !certain && e.graced:
			return nil
		case !certain:
			e.graced = true
			chans.ClosedWithin(left, departureGrace)
			continue
		}
		select {
		case <-left:
		case <-e.interruption():
			return errInterrupted
		case <-time.After(time.Until(e.deadline(t))):
			return errEarlierWrite
		}
	}
}

// attempt sends the requests over u, unless they have to wait again, and returns u to its pool.
func (e *execution) attempt(u *upstream) error {
	if q := e.undecided(); q != nil {
		return e.decide(u, q)
	}
	t := u.target
	if effects := count(e.requests, request.hasEffects); effects > 0 {
		lease := e.lease
		several := effects > 1 || slices.ContainsFunc(e.requests, request.spreads)
		if several && t.status.Load().sharded {
			lease = max(lease, longLease)
		}
		if err := u.prepareWrites(lease); err != nil {
			e.discard(u)
			return err
		}
	}
	// Either may have happened during the wait for the connection or the lease.
	_, blocked := e.listener.order.blocker(&e.first.place)
	if blocked || chans.IsClosed(e.interruption()) {
		e.giveBack(u)
		return nil
	}

	reusable, err := e.exchange(u)
	if reusable {
		e.giveBack(u)
		return err
	}
	e.discard(u)
	switch {
	case err == nil, errors.Is(err, errRefused): // it was half-closed
	case err == handshake.ErrNoLeader:
		if time.Since(u.renewed) >= u.lease-renewAfter { // a slow link or node needs a longer lease
			e.lease = max(e.lease, min(2*u.lease, t.Timeout))
		}
	case slices.ContainsFunc(e.requests, request.hasEffects):
		t.suspicions.Add(1)
		if slices.ContainsFunc(e.requests, request.writes) {
			chans.ClosedWithin(e.listener.cutOff, time.Until(u.leaseEnd))
		}
		return fmt.Errorf("%w: %s: %w", errUnknownOutcome, u.link.Addr, err)
	default:
		t.suspicions.Add(1)
	}
	return err
}
