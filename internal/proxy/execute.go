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
	deserted bool          // only quiet writes and cancellations are left, because the client has given up
	graced   bool          // it has waited for departureGrace
	lease    time.Duration // the least that the next attempt needs
	refused  error         // why the client is to be closed, once the node has answered everything
	stamping
}

// execute puts the replies to requests into the output. After an error the client must be closed.
func (s *session) execute(first *batch, requests []request) (unanswered []request, err error) {
	for len(requests) > 0 {
		e := execution{session: s, first: first, requests: requests, since: time.Now(), refused: err}
		e.plain = s.listener.target.Load().refusesStamps.Load()
		if !e.plain {
			e.requests = slices.Clip(requests[:batchLength(requests)])
			q := requests[0]
			e.plain = q.manyKeys && bytes.Count(q.data, []byte(" ")) > maxStamps
		}
		requests = requests[len(e.requests):]
		if err = e.endStamps(e.run()); len(e.requests) > 0 {
			return append(e.requests, requests...), err
		}
	}
	return nil, err
}

// run makes attempts until the requests are answered.
func (e *execution) run() error {
	s := e.session
	backoff := handshake.NewBackoff(minPause, maxPause)
	for e.answerLocal(); len(e.requests) > 0; e.answerLocal() {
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
		reused, unanswered := !u.idleSince.IsZero(), len(e.requests)
		if err = e.attempt(u); err == nil {
			continue
		}
		switch {
		case errors.Is(err, errUnknownOutcome), e.refused != nil, s.out.torn, time.Now().After(e.deadline(t)):
			return errors.Join(e.refused, err)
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
	return e.refused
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

// answerLocal answers the leading local requests. Once the client has given up, it also drops or cancels all but quiet
// writes.
func (e *execution) answerLocal() {
	if chans.IsClosed(e.gaveUp) {
		e.deserted = true
		e.cancelStamped()
		needless := func(q request) bool { return !q.quietWrite() && !q.mayLogIn() && !q.cancels() }
		e.requests = slices.DeleteFunc(e.requests, needless)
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

// deadline returns until when the requests are held. In a long outage, only quiet writes and those in doubt wait in
// full, so that an application does not run out of workers.
func (e *execution) deadline(t *target) time.Time {
	if t.down() && !e.replyLost && !slices.ContainsFunc(e.requests, request.quietWrite) {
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
	if slices.ContainsFunc(e.requests, request.hasEffects) {
		if err := e.prepareEffects(u); err != nil {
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

	e.stampRequests(u)
	reusable, err := e.exchange(u)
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
