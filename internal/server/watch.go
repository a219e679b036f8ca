package server

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/watch"
	"weensydb/internal/wire"
)

// A watcher answers watch with the events of a feed, or position with the first of them.
type watcher struct {
	basicActivity
	feed     *feed
	once     bool   // the request is position
	open     bool   // WATCHING is in the output
	probed   bool   // the end of the client's input was seen
	position uint64 // of the last complete event in the output

	batch  []watch.Event // the last that feed has returned
	events []watch.Event // what is left of it; the first may be partly in the output
	loan   *watch.Loan   // for the stubs of the first; nil until it is their turn
	retry  time.Time     // when to load it again, after watch.ErrLater
	whole  watch.Event   // the first without stubs, once it is partly in the output
	change int           // how many of its changes have been begun
	value  []byte        // the rest of the value of the last of these
}

// A stopCause says why an activity ends early. It is the last word of a watch.
type stopCause string

const (
	stopRequest     stopCause = "request"
	stopSlow        stopCause = "slow"
	stopCompacted   stopCause = "compacted"
	stopRights      stopCause = "rights"
	stopShutdown    stopCause = "shutdown"
	stopLeader      stopCause = "leader"
	stopUnavailable stopCause = "unavailable"
)

const (
	// watchGrace is how long a watcher that does not read may delay a shutdown or a handover.
	watchGrace = 500 * time.Millisecond

	// probeDelay is the time between the two lines that tell a closed connection from a
	// half-closed one: the first draws a reset, and the second then fails.
	probeDelay = 250 * time.Millisecond
)

// beginWatch answers watch and position.
func (s *Session) beginWatch() {
	db := s.env.Backend
	r := watch.Request{Key: bytes.Clone(s.req.Arg), Exact: s.req.Op == wire.WatchKey, Resume: s.req.Delta != 0, After: s.req.Compare}
	once := s.req.Op == wire.Position
	f := startFeed(s.wake, func(ctx context.Context) iter.Seq2[watch.Event, error] {
		if !once {
			return db.Watch(ctx, r)
		}
		return func(yield func(watch.Event, error) bool) {
			position, err := db.Position(ctx)
			yield(watch.Event{Position: position}, err)
		}
	})
	s.start(&watcher{feed: f, once: once})
	if !once && s.client != nil {
		s.client.watching.Store(true)
	}
}

// midEvent reports whether only a part of an event is in the output.
func (w *watcher) midEvent() bool { return w.change > 0 }

func (w *watcher) ready(s *Session) bool {
	if w.hasEvent() {
		return true
	}
	mustProbe := s.in.eof && !w.probed
	return w.open && (s.in.size() > 0 || mustProbe || s.env.shuttingDown())
}

// hasEvent reports whether there is an event to put into the output, or the feed has ended.
func (w *watcher) hasEvent() bool {
	if w.loan != nil && !w.midEvent() {
		return w.loan.Ready()
	}
	if len(w.events) > 0 {
		return !w.pausing()
	}
	return w.feed.ready()
}

func (w *watcher) pausing() bool {
	return !w.retry.IsZero() && time.Now().Before(w.retry)
}

func (e *env) shuttingDown() bool { return e.server != nil && e.server.stopped() }

// step puts the next part of the watch into the output.
func (w *watcher) step(s *Session) {
	if w.open && !w.midEvent() {
		ended := w.heedClient(s)
		if ended {
			return
		}
	}
	if len(w.events) == 0 {
		events, err := w.feed.take(w.position, w.batch)
		w.batch, w.events = events, events
		if err != nil {
			w.fail(s, err)
		}
		if len(events) == 0 {
			return
		}
	}
	continued := w.midEvent() // A request, a shutdown or a handover may be waiting for the end of that event.
	for w.putEvent(s) {
		w.dropEvent()
		if continued || len(w.events) == 0 || !s.out.takesLine() {
			break
		}
	}
	nextBatchFits := s.out.unsent() < highWater/2
	if len(w.events) == 0 && w.feed.limited && nextBatchFits {
		s.workLeft = 0 // The feed refills while others have their turn, so that one write carries more events.
	}
}

// putEvent puts the next part of the first event into the output, and reports whether that is complete.
func (w *watcher) putEvent(s *Session) bool {
	switch event := &w.events[0]; {
	case w.once:
		s.out.buf = wire.AppendNumbers(s.out.buf, "POSITION", event.Position)
		s.endActivity()
		return false
	case !w.open:
		s.out.buf = wire.AppendNumbers(s.out.buf, "WATCHING", event.Position)
		w.open = true
		s.env.stats.Watchers.Add(1)
	case len(event.Changes) == 0:
		s.out.buf = wire.AppendNumbers(s.out.buf, "PROGRESS", event.Position)
	default:
		if !w.midEvent() && !w.load(s, event) {
			return false
		}
		if len(w.whole.Changes) == 0 {
			s.out.buf = wire.AppendNumbers(s.out.buf, "PROGRESS", event.Position)
			break
		}
		return w.putChange(&s.out, &w.whole)
	}
	return true
}

// load sets whole to the event with the changes behind its stubs, and reports whether it has. Otherwise the
// step is repeated when there is memory for them, or they have arrived.
func (w *watcher) load(s *Session, event *watch.Event) bool {
	if event.DeferredSize() == 0 {
		w.whole = *event
		return true
	}
	if w.pausing() {
		return false
	}
	if w.loan == nil {
		w.retry = time.Time{}
		acquired := s.account.acquireUpTo(heldActivity, event.Missing())
		if !acquired {
			s.postpone()
			return false
		}
		w.loan = event.Load(s.wake)
		s.account.release(heldActivity) // The loan has charged the same memory.
	}
	if !w.loan.Ready() {
		return false
	}
	var err error
	w.whole, err = w.loan.Event()
	switch {
	case errors.Is(err, watch.ErrLater):
		w.loan.Release()
		w.loan, w.retry = nil, time.Now().Add(watch.LaterPause)
		time.AfterFunc(watch.LaterPause, s.wake)
		s.out.buf = wire.AppendNumbers(s.out.buf, "PROGRESS", w.position)
	case err != nil:
		w.fail(s, err)
	}
	return err == nil
}

// dropEvent forgets the first event, which is completely in the output.
func (w *watcher) dropEvent() {
	w.position, w.change = w.events[0].Position, 0
	w.loan.Release()
	w.loan, w.whole = nil, watch.Event{}
	w.feed.done(&w.events[0])
	w.events[0] = watch.Event{}
	w.events = w.events[1:]
}

// heedClient handles input and shutdown between events, and reports whether the watch has ended.
// Empty lines are ignored, and any request ends the watch. The end of the input does not: nc sends
// it as soon as it has piped the command.
func (w *watcher) heedClient(s *Session) (ended bool) {
	request := bytes.TrimLeft(s.in.rest(), "\r\n")
	s.in.start = len(s.in.buf) - len(request)
	switch {
	case len(request) > 0:
		w.end(s, stopRequest)
		return true
	case s.env.shuttingDown():
		w.end(s, causeOfStop(s))
		return true
	case s.in.eof && !w.probed:
		w.probed = true
		w.feed.probe()
		time.AfterFunc(probeDelay, w.feed.probe)
	}
	return false
}

// putChange puts the next change of event into the output, or as much of its value as fits. It
// reports whether the event is complete.
func (w *watcher) putChange(out *output, event *watch.Event) bool {
	if w.change == len(event.Changes) && len(w.value) == 0 { // its last value has been streamed
		return true
	}
	if w.change == 0 {
		out.buf = wire.AppendNumbers(out.buf, "EVENT", event.Position, uint64(len(event.Changes)))
	}
	if len(w.value) == 0 {
		c := &event.Changes[w.change]
		w.change++
		switch c.Kind {
		case watch.Put:
			out.buf = wire.AppendPut(out.buf, c.Key, c.Flags, c.Expiry, len(c.Value), c.CAS)
			w.value = c.Value
		case watch.Delete:
			out.buf = wire.AppendRemoval(out.buf, c.Key)
		case watch.Flush:
			out.buf = wire.AppendLine(out.buf, "FLUSH")
		}
	}
	if event.Changes[w.change-1].Kind == watch.Put {
		w.value = w.putValue(out)
		if len(w.value) > 0 {
			return false
		}
		w.value = nil
		out.buf = wire.AppendLine(out.buf, "")
	}
	return w.change == len(event.Changes) && !out.streaming()
}

// putValue puts as much of the value into the output as fits, and returns the rest. A large one is sent from
// the memory that the watchers share, so its event stays loaded until the next step.
func (w *watcher) putValue(out *output) (rest []byte) {
	if len(w.value) < minStream {
		return out.putPiece(w.value)
	}
	out.putStream([][]byte{w.value}, len(w.value))
	return nil
}

// fail reports the error that has ended the feed.
func (w *watcher) fail(s *Session, err error) {
	if !w.open {
		w.refuse(s, err)
		return
	}
	switch {
	case errors.Is(err, watch.ErrSlow):
		s.env.stats.SlowWatchers.Add(1)
		w.end(s, stopSlow)
	case errors.Is(err, watch.ErrCompacted):
		w.end(s, stopCompacted)
	default:
		w.end(s, causeOfStop(s))
	}
}

// refuse is fail for a watch that is not open.
func (w *watcher) refuse(s *Session, err error) {
	switch {
	case errors.Is(err, watch.ErrCompacted):
		s.line(wire.ErrCompacted)
	case errors.Is(err, backend.ErrUnavailable):
		s.line("SERVER_ERROR " + err.Error())
	case errors.Is(err, watch.ErrNoLog):
		s.line(wire.ErrWatchNoLog)
	default:
		s.sayNotLeader(wire.ErrNotLeader)
	}
	s.endActivity()
}

// causeOfStop says why the server or its database no longer serves a watch.
func causeOfStop(s *Session) stopCause {
	switch {
	case s.leaving():
		return stopLeader
	case s.env.shuttingDown() && !s.env.aborted.Load():
		return stopShutdown
	}
	return stopUnavailable
}

// end ends an open watch, and the session too unless the client has sent another request. In the
// middle of an event there is no last line, because it would be read as part of that event.
func (w *watcher) end(s *Session, cause stopCause) {
	if !w.midEvent() {
		s.out.forceRoom(replyRoom)
		if cause == stopShutdown || cause == stopLeader {
			w.skipProgress(&s.out)
		}
		s.out.buf = wire.AppendStopped(s.out.buf, w.position, string(cause))
		s.mark(0)
	}
	if cause != stopRequest {
		s.ending = true
	}
	s.endActivity()
}

// skipProgress advances a watch that is about to end over the progress events that precede any
// change, and reports the new position to the client.
func (w *watcher) skipProgress(out *output) {
	queued, _ := w.feed.take(w.position, nil)
	before := w.position
	for _, event := range append(w.events, queued...) {
		if len(event.Changes) > 0 {
			break
		}
		w.position = event.Position
	}
	if w.position != before {
		out.buf = wire.AppendNumbers(out.buf, "PROGRESS", w.position)
	}
}

func (w *watcher) leave(s *Session) {
	switch {
	case w.midEvent():
	case w.open:
		w.end(s, stopLeader)
	default:
		s.endActivity()
		s.sayNotLeader(wire.ErrNotLeader)
	}
}

func (w *watcher) stop(s *Session, cause stopCause) bool {
	if w.open {
		w.end(s, cause)
	}
	return w.open
}

func (w *watcher) shared() int64 { return w.loan.Share() }

func (w *watcher) close(s *Session) {
	w.feed.cancel()
	if s.out.streaming() { // the value outlives the watch
		s.out.stream.loan, w.loan = w.loan, nil
	}
	w.loan.Release()
	if w.open {
		s.env.stats.Watchers.Add(-1)
	}
}

// hurryWatcher closes p soon if it watches. A watcher that has stopped reading is common, and loses
// nothing: it resumes from the last event that it has received.
func hurryWatcher(p peer) {
	if c := p.about(); c.watching.Load() {
		time.AfterFunc(watchGrace, func() {
			if c.watching.Load() {
				p.cut()
			}
		})
	}
}
