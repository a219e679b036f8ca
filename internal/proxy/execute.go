package proxy

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

var (
	errUnknownOutcome = errors.New("the outcome of a write is unknown")
	errCutOff         = errors.New("the proxy has stopped")
	errDivide         = errors.New("the node does not take these requests in one round trip")
)

// An execution is the attempts to have some requests of a convoy answered.
type execution struct {
	*session           // that leads it
	convoy   *convoy   // nil if it only decides a login
	requests []request // that are unanswered

	since   time.Time     // of the last reply, or of the start
	alone   bool          // the leader's client has given up
	lease   time.Duration // the least that the next attempt needs
	refused error         // why no further attempt is made
	reduced bool          // it has gone on without some sessions

	unrepeatable bool // its reads may precede writes of their clients to the same keys
	stamping
}

// execute puts the replies to the requests into the outputs of their sessions, or fails those.
func (c *convoy) execute() {
	l := c.leader.listener
	for requests, trips := c.requests(), 0; len(requests) > 0; trips++ {
		e := execution{session: c.leader, convoy: c, requests: requests, since: c.since}
		e.plain = l.target.Load().refusesStamps.Load()
		if e.plain {
			e.requests = slices.Clip(requests[:sameDialect(requests)])
		} else if c.ordered || len(requests) > maxStamps {
			e.unrepeatable = c.shared && trips >= maxRoundTrips
			e.requests = slices.Clip(requests[:batchLength(requests, &l.stamps, e.unrepeatable)])
			q := requests[0]
			e.plain = q.manyKeys && bytes.Count(q.data, []byte(" ")) > maxStamps
		}
		sent := len(e.requests)
		requests = requests[sent:]
		err := e.endStamps(e.run())
		l.counters.Requests.Add(uint64(max(0, sent-len(e.requests))))
		if err == errDivide {
			requests = append(e.requests, requests...)
		} else if err != nil {
			for _, q := range e.requests {
				q.batch.session.fail([]request{q}, err)
			}
		}
		if err != nil && err != errDivide || e.reduced {
			requests = withoutFailed(requests)
		}
		if len(requests) > 0 {
			c.finish(requests[0].batch.position)
			if c.since = e.since; err == nil {
				c.since = time.Now()
			}
		}
	}
	c.finish(len(c.batches))
	if c.shared {
		c.leader.out.awaited.Add(-1)
	}
}

// sameDialect returns how many of the requests have the protocol of the first.
func sameDialect(requests []request) int {
	first := requests[0].batch.session.dialect
	if i := slices.IndexFunc(requests, func(q request) bool { return q.batch.session.dialect != first }); i >= 0 {
		return i
	}
	return len(requests)
}

// withoutFailed gives up the requests of the sessions that have failed.
func withoutFailed(requests []request) []request {
	return slices.DeleteFunc(requests, func(q request) bool {
		s := q.batch.session
		if s.failure != nil {
			s.fail([]request{q}, nil)
		}
		return s.failure != nil
	})
}

// decideLogin asks the node whether b has a login. That need not wait for other clients.
func (s *session) decideLogin(b *batch) error {
	b.mayLogIn = false
	e := execution{session: s, requests: b.requests, since: time.Now()}
	return e.run()
}

// client returns the session of the first unanswered request.
func (e *execution) client() *session { return e.requests[0].batch.session }

// pending reports whether another attempt is needed.
func (e *execution) pending() bool {
	e.alone = chans.IsClosed(e.gaveUp)
	deserters := (e.alone || e.shared()) && e.findDeserters()
	if e.convoy == nil {
		return e.undecided() != nil
	}
	if deserters {
		e.cancelStamped()
		needless := func(q request) bool { return !q.quietWrite() && !q.cancels() && q.deserted() }
		e.requests = slices.DeleteFunc(e.requests, needless)
	}
	e.skipLocal()
	return len(e.requests) > 0
}

func (e *execution) shared() bool { return e.convoy != nil && e.convoy.shared }

// findDeserters marks the sessions whose clients have given up while the server keeps them waiting, and reports whether
// there are any. Without such a wait, a client may only have half-closed its connection.
func (e *execution) findDeserters() (found bool) {
	held := time.Since(e.since) > e.listener.proxy.minWait
	for _, q := range e.requests {
		s := q.batch.session
		if held && chans.IsClosed(s.gaveUp) {
			s.deserted, s.out.muted = true, true // A later reply would be taken for that to a dropped request.
		}
		found = found || s.deserted
	}
	return found
}

// run makes attempts until the requests are answered.
func (e *execution) run() error {
	s := e.session
	backoff := handshake.NewBackoff(minPause, maxPause)
	for e.pending() {
		t := s.listener.target.Load()
		u, err := e.acquire(t)
		switch {
		case chans.IsClosed(s.listener.cutOff) && err != nil:
			return errCutOff
		case err == errInterrupted:
			continue
		case err != nil:
			return err
		}
		reused, unanswered := u.used, len(e.requests)
		u.used = true
		if err = e.attempt(u); err == nil {
			continue
		}
		switch {
		case err == errDivide, e.tooLong:
			return errDivide
		case errors.Is(err, errUnknownOutcome), e.refused != nil, e.client().out.torn, time.Now().After(e.deadline(t)):
			if !e.failCulprits(err) {
				return errors.Join(e.refused, err)
			}
		case errors.Is(err, errRefused):
			if len(e.requests) == unanswered {
				backoff.Pause(t.life)
			}
			e.markPipeline()
		case !reused: // otherwise each failure removes a connection that may have been stale
			backoff.Pause(t.life)
		}
		s.listener.counters.Retries.Add(1)
	}
	return nil
}

// failCulprits reports whether the other sessions of a convoy can go on. That is so if the
// first has got part of a reply that is lost, or if the node answers, but keeps refusing the writes of some.
func (e *execution) failCulprits(err error) bool {
	first := e.client()
	switch {
	case !e.shared(), e.refused != nil, errors.Is(err, errUnknownOutcome):
		return false
	case first.out.torn: // Its requests stay, because its writes may be in doubt.
		first.fail(nil, err)
		first.out.endReply()
		return true
	case e.plain, e.replyLost, !errors.Is(err, errRefused):
		return false
	}
	first.fail(nil, err)
	for _, q := range e.requests {
		if q.hasEffects() && !q.stamped() {
			q.batch.session.fail(nil, err)
		}
	}
	e.requests, e.since, e.reduced = withoutFailed(e.requests), time.Now(), true
	return true
}

// failReaders closes the clients with an unanswered read, which could now see their later writes. Those are still executed.
func (e *execution) failReaders(err error) {
	for _, q := range e.requests {
		if q.fetches {
			q.batch.session.fail(nil, err)
		}
	}
}

// markPipeline adds a hidden no-op if the last request is a quiet write. An overloaded node refuses no write that is
// followed by another request, and would not have refused this one in its quiet form.
func (e *execution) markPipeline() {
	last := e.requests[len(e.requests)-1]
	if !last.quietWrite() {
		return
	}
	noop := request{batch: last.batch, data: []byte("mn\r\n"), kind: read, hides: hideAll}
	if last.batch.session.dialect == wire.Binary {
		noop.data = newPacket(opNoop, nil, "", "")
	}
	e.requests = append(slices.Clip(e.requests), noop)
}

// skipLocal answers the leading local requests.
func (e *execution) skipLocal() {
	for len(e.requests) > 0 && e.requests[0].kind == local {
		if s := e.client(); s.failure == nil {
			s.out.write(e.requests[0].data)
			s.out.endReply()
		}
		e.requests = e.requests[1:]
	}
}

// deadline returns until when the requests are held.
func (e *execution) deadline(t *target) time.Time {
	return t.holdUntil(e.since, !t.down() || e.replyLost || slices.ContainsFunc(e.requests, request.quietWrite))
}

// holdUntil returns the end of a wait for the server. In a long outage, only quiet writes and those in doubt are
// precious enough to wait in full, so that an application does not run out of workers.
func (t *target) holdUntil(since time.Time, precious bool) time.Time {
	if !precious && t.down() {
		return since.Add(t.Timeout / 10)
	}
	return since.Add(t.Timeout)
}

// interruption returns the channel that ends a wait with errInterrupted.
func (e *execution) interruption() <-chan struct{} {
	if e.alone {
		return nil
	}
	return e.gaveUp
}

// acquire waits for a connection.
func (e *execution) acquire(t *target) (*upstream, error) {
	if e.login != nil {
		return e.ownConnection()
	}
	return t.pool(e.client().dialect).borrow(e.deadline(t), e.interruption())
}

// attempt sends the requests over u, and returns u to its pool.
func (e *execution) attempt(u *upstream) error {
	if e.convoy == nil {
		return e.decide(u, e.undecided())
	}
	mixed := e.shared() && sameDialect(e.requests) < len(e.requests)
	if mixed || slices.ContainsFunc(e.requests, request.hasEffects) {
		if err := e.prepareEffects(u); err != nil {
			e.discard(u)
			return err
		}
	}
	if mixed && u.identity == 0 { // Only a connection with stamps can have both protocols.
		u.target.refusesStamps.Store(true)
		e.giveBack(u)
		return errDivide
	}
	if !e.pending() { // Clients may have given up during the wait for the connection or the lease.
		e.giveBack(u)
		return nil
	}

	e.stampRequests(u)
	reusable, err := e.exchange(u)
	if err != nil && e.unrepeatable {
		e.failReaders(err)
	}
	if reusable {
		e.giveBack(u)
		return err
	}
	e.discard(u)
	switch {
	case err == nil, errors.Is(err, errRefused): // it was half-closed
	case err == handshake.ErrNoLeader:
		e.noteDeclined(u)
		e.unstampDeclined()
	case e.plain && slices.ContainsFunc(e.requests, request.hasEffects):
		u.target.suspicions.Add(1)
		e.awaitLease(u)
		return fmt.Errorf("%w: %s: %w", errUnknownOutcome, u.link.Addr, err)
	default:
		u.target.suspicions.Add(1)
		e.replyLost = e.replyLost || slices.ContainsFunc(e.requests, request.stamped)
	}
	return err
}
