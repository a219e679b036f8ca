package proxy

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/slot"
	"weensydb/internal/base/stamp"
	"weensydb/internal/clients/textconn"
	"weensydb/internal/wire"
)

// The node keeps a note of each stamped request, so a batch has at most maxStamps. If the node has room for fewer than
// minStamps, the rest is sent without stamps.
const minStamps, maxStamps = 32, 2048

var errStampsWithheld = errors.New("the node does not accept stamps, and cannot tell the outcome of an earlier attempt")

// A stampSupply has the sessions whose last batch is over, and knows how large a batch may be. The node keeps the notes
// of that batch until the session has another, so none may be lost. It is safe for concurrent use.
type stampSupply struct {
	mu    sync.Mutex     // guards the rest
	idle  []*stamp.Stamp // the most recently used last
	room  int            // in the last batch that the node has cut short
	cutAt time.Time      // when that was
}

func (s *stampSupply) take() *stamp.Stamp {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.idle) == 0 {
		return new(stamp.Stamp)
	}
	last := s.idle[len(s.idle)-1]
	s.idle = s.idle[:len(s.idle)-1]
	return last
}

func (s *stampSupply) put(st *stamp.Stamp) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idle = append(s.idle, st)
}

// limit returns how many stamps a batch may have. It tries maxStamps again after a second.
func (s *stampSupply) limit() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.room > 0 && time.Since(s.cutAt) < time.Second {
		return s.room
	}
	return maxStamps
}

func (s *stampSupply) noteRoom(stamps int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.room, s.cutAt = max(stamps, minStamps), time.Now()
}

// stamping is the state of an execution's stamps. A request keeps its stamp as long as it may have been executed.
type stamping struct {
	plain     bool           // no stamps are sent, so the writes need a lease
	stamps    *stamp.Stamp   // of the latest batch, or nil
	former    []*stamp.Stamp // of earlier batches that were sent again
	identity  uint64         // of the database to which they were sent
	expires   time.Time      // no copy takes effect later
	replyLost bool
	tooLong   bool // the node has had room for only a part, and the rest has no stamps
}

// batchLength returns how many of the requests may be sent together with stamps. A repeated read must not see the
// writes behind it, so a write waits for the earlier reads of its slot. One with several slots is sent alone, because
// no shard could keep its order. If the reads are unrepeatable, no write waits for them.
func batchLength(requests []request, supply *stampSupply, unrepeatable bool) int {
	if len(requests) == 1 {
		return 1
	}
	var read slot.Set
	stamps, limit, readAll := 0, supply.limit(), false
	for i, q := range requests {
		switch {
		case q.writes() && q.slot == noSlot:
			return max(i, 1)
		case q.writes() && (readAll || read.Has(int(q.slot))), q.hasEffects() && stamps == limit:
			return i
		case unrepeatable:
		case q.lists:
			readAll = true
		case q.fetches && q.slot == noSlot:
			for word := range bytes.SplitSeq(bytes.TrimRight(q.data, "\r\n"), []byte(" ")) {
				read.Add(slot.Of(word))
			}
		case q.fetches:
			read.Add(int(q.slot))
		}
		if q.hasEffects() {
			stamps++
		}
	}
	return len(requests)
}

// askStamps finds out whether the node accepts stamps, and so lifts the lease. It asks again as often as it would
// renew a lease, because the node then forgets that an earlier client has pipelined, and may refuse writes in an overload.
func (u *upstream) askStamps() error {
	t := u.target
	accepted := u.lease == 0 && u.suspicions == t.suspicions.Load()
	if (accepted || u.identity == 0) && time.Since(u.asked) < renewAfter {
		return nil
	}
	request := wire.Memcache.AppendStamps(nil)
	if u.dialect == wire.Binary {
		request = newPacket(opStamps, nil, "", "")
	}
	suspicions := t.suspicions.Load()
	f, err := u.ask(request)
	if err = cmp.Or(err, f.lastLine()); err != nil {
		return err
	}

	var now int64
	u.identity, u.asked = 0, time.Now()
	fmt.Sscanf(string(f.head), "IDENTITY %x %x", &u.identity, &now) // Any other reply is a refusal.
	t.refusesStamps.Store(u.identity == 0)
	if u.identity != 0 {
		u.lease, u.suspicions = 0, suspicions
		t.clock.Set(now)
	}
	return nil
}

// prepareEffects readies u for requests with effects: for their stamps if possible, and otherwise with a lease.
func (e *execution) prepareEffects(u *upstream) error {
	if err := u.askStamps(); err != nil {
		return err
	}
	switch resends := slices.ContainsFunc(e.requests, request.stamped); {
	case resends && u.identity == 0:
		return errStampsWithheld // It may have yet to learn the format of its cluster.
	case resends && u.identity != e.identity:
		return fmt.Errorf("%w: %s has another database or user", errUnknownOutcome, u.link.Addr)
	case u.identity == 0:
		e.plain = true
	}
	if e.plain {
		return e.prepareLease(u)
	}
	return nil
}

// stampRequests marks the stamps that are sent again, and gives the other requests with effects a new batch.
func (e *execution) stampRequests(u *upstream) {
	var last *request
	resends := slices.ContainsFunc(e.requests, request.stamped)
	for i := range e.requests {
		switch q := &e.requests[i]; {
		case e.plain || !q.hasEffects():
		case q.stamped():
			q.mode = max(q.mode, stamp.Resent)
		case last == nil:
			e.beginBatch(u, resends)
			q.stamp, q.index, q.mode, last = e.stamps, 0, stamp.First, q
		default:
			q.stamp, q.index, q.mode, last = e.stamps, last.index+1, stamp.First, q
		}
	}
	if last != nil && !last.manyKeys {
		last.mode = stamp.Lone
	}
}

// beginBatch takes another session if the notes of the present one are still needed.
func (e *execution) beginBatch(u *upstream, resends bool) {
	if e.stamps != nil && resends {
		e.former, e.stamps = append(e.former, e.stamps), nil
	}
	if e.stamps == nil {
		e.stamps = e.listener.stamps.take()
	}
	now := time.Now()
	e.stamps.NextBatch(&u.target.clock, e.since.Add(u.target.Timeout).Sub(now))
	e.identity = u.identity
	e.expires = now.Add(time.Duration(e.stamps.Life)*time.Second + stamp.MaxSkew)
}

// endStamps is called with the result of the execution. If the client is to be closed, that waits until no copy of its
// writes can take effect any more, and so overwrite a later one.
func (e *execution) endStamps(err error) error {
	open := slices.ContainsFunc(e.requests, func(q request) bool { return q.stamped() && q.writes() })
	if open && e.replyLost {
		chans.ClosedWithin(e.listener.cutOff, time.Until(e.expires))
	}
	if e.stamps != nil {
		e.listener.stamps.put(e.stamps)
	}
	for _, former := range e.former {
		e.listener.stamps.put(former)
	}
	if open && !errors.Is(err, errUnknownOutcome) {
		return fmt.Errorf("%w: %w", errUnknownOutcome, err)
	}
	return err
}

// concernsStamp reports whether an error line asks for another attempt, and means nothing to a client.
func concernsStamp(line string) bool {
	_, late := wire.LateTime(line)
	return late || line == wire.ErrManyStamps || textconn.IsUndecided(line)
}

// reviewRefusals follows an attempt in which each request has got the error in lines, or "". It removes the stamps of
// those that will never be executed, so that they get new ones. They keep theirs if that could change the order of the
// writes: the node then withdraws them, and the client gets that error.
func (e *execution) reviewRefusals(t *target, lines []string) {
	if slices.ContainsFunc(lines, textconn.IsUndecided) {
		return
	}
	var refused []*request
	var slots slot.Set
	sharded := t.status.Load().sharded
	for i, line := range lines {
		if now, late := wire.LateTime(line); late {
			t.clock.Set(now)
		}
		switch q := &e.requests[i]; {
		case !q.stamped():
		case concernsStamp(line), slices.Contains(refusals, line):
			refused = append(refused, q)
			if q.slot != noSlot {
				slots.Add(int(q.slot))
			}
		case q.writes() && len(refused) > 0 && (!sharded || slots.Has(int(q.slot))):
			if refused[0].mode >= stamp.Resent {
				e.refused = errPartlyExecuted
			}
			return
		}
	}
	for _, q := range refused {
		q.stamp = nil
	}
	if lines[0] == wire.ErrManyStamps && !slices.ContainsFunc(e.requests, request.stamped) {
		room := int(e.requests[0].index)
		e.listener.stamps.noteRoom(room)
		e.plain = room < minStamps
		e.tooLong = !e.plain
	}
}

// unstampDeclined follows a last line which says that no unanswered copy was executed.
func (e *execution) unstampDeclined() {
	for i := range e.requests {
		if q := &e.requests[i]; q.mode < stamp.Resent {
			q.stamp = nil
		}
	}
}

// cancelStamped turns the awaited writes that may have been executed into cancellations, if their client has given up.
func (e *execution) cancelStamped() {
	for i := range e.requests {
		if q := &e.requests[i]; q.stamped() && q.writes() && !q.quiet() && q.deserted() {
			q.mode = stamp.Cancel
		}
	}
}
