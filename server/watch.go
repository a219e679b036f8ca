package server

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/watch"
	"weensydb/wire"
)

// A follower is a session's state during a watch, or while it waits for the answer to position.
// It is the Session's transfer, so that other requests pay for no further check.
type follower struct {
	feed     *feed
	once     bool   // the request is position
	open     bool   // WATCHING is in the output
	probed   bool   // the end of the client's input was seen
	position uint64 // of the last complete event in the output

	events []watch.Event // taken from feed; the first may be partly in the output
	change int           // how many of its changes have been begun
	value  []byte        // the rest of the value of the last of these
}

// The reasons in the last line of a watch.
const (
	stopRequest     = "request"
	stopSlow        = "slow"
	stopCompacted   = "compacted"
	stopRights      = "rights"
	stopShutdown    = "shutdown"
	stopLeader      = "leader"
	stopUnavailable = "unavailable"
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
	f := startFeed(s.env.Buffers, s.wake, func(ctx context.Context) iter.Seq2[watch.Event, error] {
		if !once {
			return db.Watch(ctx, r)
		}
		return func(yield func(watch.Event, error) bool) {
			position, err := db.Position(ctx)
			yield(watch.Event{Position: position}, err)
		}
	})
	s.transfer = &Transfer{follower: &follower{feed: f, once: once}}
	if !once && s.client != nil {
		s.client.watching.Store(true)
	}
}

// following returns the state of the watch in progress, or nil.
func (s *Session) following() *follower {
	if s.transfer == nil {
		return nil
	}
	return s.transfer.follower
}

// midEvent reports whether only a part of an event is in the output.
func (f *follower) midEvent() bool { return f.change > 0 }

// watchReady reports whether watchSome can do anything.
func (s *Session) watchReady(f *follower) bool {
	return len(f.events) > 0 || f.feed.ready() ||
		f.open && (len(s.in) > s.begin || s.eof && !f.probed || s.shuttingDown())
}

func (s *Session) shuttingDown() bool { return s.env.server != nil && s.env.server.stopped() }

// watchSome puts the next part of a watch into the output, which has room for a line.
func (s *Session) watchSome(f *follower) {
	defer s.mark(0)
	if f.open && !f.midEvent() && s.interruptWatch(f) {
		return
	}
	if len(f.events) == 0 {
		var err error
		if f.events, err = f.feed.take(f.position); err != nil {
			s.failWatch(f, err)
		}
		if len(f.events) == 0 {
			return
		}
	}
	switch event := &f.events[0]; {
	case f.once:
		s.out = wire.AppendNumbers(s.out, "POSITION", event.Position)
		s.endTransfer()
		return
	case !f.open:
		s.out = wire.AppendNumbers(s.out, "WATCHING", event.Position)
		f.open = true
		s.env.stats.Watchers.Add(1)
	case len(event.Changes) == 0:
		s.out = wire.AppendNumbers(s.out, "PROGRESS", event.Position)
	case !s.putChange(f, event):
		return
	}
	f.position, f.change = f.events[0].Position, 0
	f.feed.done(&f.events[0])
	f.events[0] = watch.Event{}
	if f.events = f.events[1:]; len(f.events) == 0 {
		f.events = nil
	}
}

// interruptWatch handles input and shutdown between events, and reports whether the watch has
// ended. Empty lines are ignored, and any request ends the watch. The end of the input does not:
// nc sends it as soon as it has piped the command.
func (s *Session) interruptWatch(f *follower) bool {
	s.begin = len(s.in) - len(bytes.TrimLeft(s.in[s.begin:], "\r\n"))
	switch {
	case len(s.in) > s.begin:
		s.stopWatch(f, stopRequest)
	case s.shuttingDown():
		s.stopWatch(f, s.stopReason())
	case s.eof && !f.probed:
		f.probed = true
		f.feed.probe()
		time.AfterFunc(probeDelay, f.feed.probe)
	}
	return s.transfer == nil
}

// putChange puts the next change of event into the output, or as much of its value as fits. It
// reports whether the event is complete.
func (s *Session) putChange(f *follower, event *watch.Event) bool {
	if f.change == 0 {
		s.out = wire.AppendNumbers(s.out, "EVENT", event.Position, uint64(len(event.Changes)))
	}
	if len(f.value) == 0 {
		c := &event.Changes[f.change]
		f.change++
		switch c.Kind {
		case watch.Put:
			s.out, f.value = wire.AppendPut(s.out, c.Key, c.Flags, c.Expiry, len(c.Value), c.CAS), c.Value
		case watch.Delete:
			s.out = wire.AppendRemoval(s.out, c.Key)
		case watch.Flush:
			s.line("FLUSH")
		}
	}
	if event.Changes[f.change-1].Kind == watch.Put {
		const lineEnd = len("\r\n")
		s.reserve(min(len(f.value)+lineEnd, highWater)) // if memory is scarce, the pieces are smaller
		n := min(len(f.value), cap(s.out)-len(s.out)-lineEnd)
		if s.out, f.value = append(s.out, f.value[:n]...), f.value[n:]; len(f.value) > 0 {
			return false
		}
		f.value = nil
		s.line("")
	}
	return f.change == len(event.Changes)
}

// failWatch reports the error that has ended the feed.
func (s *Session) failWatch(f *follower, err error) {
	switch compacted := errors.Is(err, watch.ErrCompacted); {
	case errors.Is(err, watch.ErrSlow) && f.open:
		s.env.stats.SlowWatchers.Add(1)
		s.stopWatch(f, stopSlow)
		return
	case compacted && f.open:
		s.stopWatch(f, stopCompacted)
		return
	case f.open:
		s.stopWatch(f, s.stopReason())
		return
	case compacted:
		s.line(wire.ErrCompacted)
	case errors.Is(err, backend.ErrUnavailable):
		s.line(wire.ErrShard)
	case errors.Is(err, watch.ErrNoLog):
		s.line(wire.ErrWatchNoLog)
	default:
		s.sayNotLeader(wire.ErrNotLeader)
	}
	s.endTransfer()
}

// stopReason says why the server or its database no longer serves a watch.
func (s *Session) stopReason() string {
	switch {
	case s.leaving():
		return stopLeader
	case s.shuttingDown() && !s.env.aborted.Load():
		return stopShutdown
	}
	return stopUnavailable
}

// stopWatch ends an open watch, and the session too unless the client has sent another request.
// In the middle of an event there is no last line, because it would be read as part of that event.
func (s *Session) stopWatch(f *follower, reason string) {
	if !f.midEvent() {
		s.forceRoom(replyRoom)
		if (reason == stopShutdown || reason == stopLeader) && f.skipProgress() {
			s.out = wire.AppendNumbers(s.out, "PROGRESS", f.position)
		}
		s.out = wire.AppendStopped(s.out, f.position, reason)
		s.mark(0)
	}
	s.ending = reason != stopRequest
	s.endTransfer()
}

// skipProgress advances a watch that is about to end over the progress events that precede any
// change, and reports whether its position has moved.
func (f *follower) skipProgress() bool {
	queued, _ := f.feed.take(f.position)
	before := f.position
	for _, event := range append(f.events, queued...) {
		if len(event.Changes) > 0 {
			break
		}
		f.position = event.Position
	}
	return f.position != before
}

// closeFollower is endTransfer's part for a watch.
func (s *Session) closeFollower(f *follower) {
	f.feed.cancel()
	if f.open {
		s.env.stats.Watchers.Add(-1)
	}
	if s.client != nil && !s.ending {
		s.client.watching.Store(false)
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
