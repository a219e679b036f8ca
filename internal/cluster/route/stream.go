package route

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"math"
	"sync"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/chans"
	"weensydb/internal/watch"
)

// A piece is an event of a watch, or a step of a backend.Transfer.
type piece struct {
	watch.Event         // of a transfer, the position that it announces
	size        int64   // likewise
	data        []byte  // of a backup
	done        bool    // the backup is complete
	failure     failure // of a transfer, Text is the error line
}

func codePieces(c *backend.Codec, pieces *[]piece) {
	backend.List(c, pieces, math.MaxInt, func(p *piece) {
		backend.Number(c, &p.Position)
		backend.List(c, &p.Changes, math.MaxInt, func(change *watch.Change) {
			backend.Number(c, &change.Kind)
			c.Bytes(&change.Key)
			c.Bytes(&change.Value)
			backend.Number(c, &change.Flags)
			backend.Number(c, &change.Expiry)
			backend.Number(c, &change.CAS)
			backend.Number(c, &change.ID)
			c.Bad = c.Bad || change.Kind < watch.Put || change.Kind > watch.Reached
		})
		backend.Number(c, &p.size)
		c.Bytes(&p.data)
		c.Flags(&p.done)
		backend.Number(c, &p.failure.Kind)
		c.String(&p.failure.Text)
	})
}

// How many bytes of a stream the leader prepares for the next pull. One piece may exceed that.
const (
	watchAllowance  = 32 << 10
	backupAllowance = 512 << 10
)

// A stream holds pieces on the leader until the Router pulls them. It is a backend.Receiver.
type stream struct {
	life      context.Context
	end       context.CancelFunc
	allowance int
	goal      watch.Goal
	ready     chan struct{} // holds one token: there are pieces
	room      chan struct{} // likewise: they were taken

	mu     sync.Mutex
	pieces []piece
	bytes  int
}

// put adds p, and waits while the stream is full. It reports false if the stream has ended.
func (s *stream) put(p piece) bool {
	s.mu.Lock()
	s.pieces, s.bytes = append(s.pieces, p), s.bytes+entryBytes+len(p.data)
	for i := range p.Changes {
		s.bytes += entryBytes + len(p.Changes[i].Key) + len(p.Changes[i].Value)
	}
	chans.Signal(s.ready)
	s.awaitLocked(s.room, func() bool { return s.bytes < s.allowance })
	s.mu.Unlock()
	return s.life.Err() == nil
}

// take waits for pieces, and returns none if the stream has ended.
func (s *stream) take(before func() bool) (pieces []piece) {
	s.mu.Lock()
	s.awaitLocked(s.ready, func() bool { return len(s.pieces) > 0 })
	s.mu.Unlock()
	if !before() || s.life.Err() != nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	pieces, s.pieces, s.bytes = s.pieces, nil, 0
	chans.Signal(s.room)
	return pieces
}

func (s *stream) awaitLocked(wakeup <-chan struct{}, condition func() bool) {
	for !condition() && s.life.Err() == nil {
		s.mu.Unlock()
		select {
		case <-wakeup:
		case <-s.life.Done():
		}
		s.mu.Lock()
	}
}

func (s *stream) Announce(position uint64, size int64) {
	s.put(piece{Event: watch.Event{Position: position}, size: size})
}
func (s *stream) Put(b []byte) bool { return len(b) == 0 || s.put(piece{data: bytes.Clone(b)}) }
func (s *stream) Done()             { s.put(piece{done: true}) }
func (s *stream) Fail(line string)  { s.put(piece{failure: failure{1, line}}) }

// pull answers a call that concerns a stream.
func (s *callServer) pull(number uint64, q *call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.streams[q.stream]
	switch {
	case q.kind == closeCall && st != nil:
		st.end()
		delete(s.streams, q.stream)
		fallthrough
	case st == nil && (q.opened || q.kind == closeCall):
		s.reply(number, nil)
		return
	case st != nil && q.kind == watchCall && q.argument != 0:
		st.goal.Set(q.argument)
		s.reply(number, nil)
		return
	case st == nil:
		st = s.open(q)
		s.streams[q.stream] = st
	}
	s.router.spawn(func() { s.reply(number, st.take(s.awaitRoom)) })
}

func (s *callServer) open(q *call) *stream {
	st, engine := &stream{allowance: watchAllowance, goal: watch.NewGoal(), ready: make(chan struct{}, 1), room: make(chan struct{}, 1)}, s.service.term.Engine
	if st.life, st.end = context.WithCancel(s.life); q.kind == snapshotCall {
		st.allowance = backupAllowance
		engine.Snapshot(backend.Transfer{WithBytes: q.withBytes, Unsized: q.unsized, Receiver: st, Part: q.argument, Life: st.life})
		return st
	}
	q.watch.Goal = st.goal
	events := engine.Watch(st.life, q.watch)
	s.router.spawn(func() {
		for event, err := range events {
			if !st.put(piece{Event: event, failure: failureOf(err)}) {
				return
			}
		}
	})
	return st
}

// awaitRoom waits until the channel can hold another answer, and reports false if it ends first.
func (s *callServer) awaitRoom() bool {
	for s.channel.Crowded() && s.life.Err() == nil {
		time.Sleep(retryPause)
	}
	return s.life.Err() == nil
}

func (s *callServer) reply(number uint64, pieces []piece) {
	var c backend.Codec
	if codePieces(&c, &pieces); s.life.Err() == nil {
		s.channel.Reply(number, c.Data, 0)
	}
}

// errMoved ends a stream whose leader has changed.
var errMoved = errors.New("the leader has changed")

// pieces yields the pieces of a new stream, and then an error.
func (r *Router) pieces(ctx context.Context, q call) iter.Seq2[piece, error] {
	return func(yield func(piece, error) bool) {
		if q.kind != positionCall {
			q.stream = r.streams.Add(1)
			defer r.start(&call{kind: closeCall, stream: q.stream}, func([]byte) {})
		}
		if q.watch.Goal != nil {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			go r.sendGoals(ctx, q.stream, q.watch.Goal)
		}
		for ; ; q.opened = true {
			answer, err := r.exchange(ctx, &q)
			var pieces []piece
			c := backend.Decoder(answer)
			if codePieces(&c, &pieces); err == nil && (c.Bad || len(pieces) == 0) {
				err = errMoved
			}
			if err != nil {
				yield(piece{}, err)
				return
			}
			for _, p := range pieces {
				if !yield(p, p.failure.err()) {
					return
				}
			}
		}
	}
}

// sendGoals passes the goals of a watch to the leader, until ctx ends.
func (r *Router) sendGoals(ctx context.Context, stream uint64, goal watch.Goal) {
	for {
		select {
		case position := <-goal:
			r.exchange(ctx, &call{kind: watchCall, stream: stream, opened: true, argument: position}) // a lost goal is set again
		case <-ctx.Done():
			return
		}
	}
}

// Watch implements backend.Backend. After a change of leader it resumes after the last event.
func (r *Router) Watch(ctx context.Context, request watch.Request) iter.Seq2[watch.Event, error] {
	return func(yield func(watch.Event, error) bool) {
		for begun := false; ; {
			confirmation, moved := begun, false
			for event, err := range r.watchOnce(ctx, request) {
				if moved = err == errMoved; moved {
					break
				}
				if (err != nil || !confirmation) && !yield(event, err) || err != nil {
					return
				}
				begun, confirmation, request.Resume, request.After = true, false, true, event.Position
			}
			if !moved {
				return
			}
		}
	}
}

// watchOnce watches on one leader. The watchers of the leader's own clients share their events.
func (r *Router) watchOnce(ctx context.Context, request watch.Request) iter.Seq2[watch.Event, error] {
	return func(yield func(watch.Event, error) bool) {
		if t := r.Term(); t != nil {
			for event, err := range t.Engine.Watch(ctx, request) {
				if errors.Is(err, watch.ErrStopped) && t.Stopped() {
					err = errMoved
				}
				if !yield(event, err) {
					return
				}
			}
			return
		}
		for p, err := range r.pieces(ctx, call{kind: watchCall, watch: request}) {
			if !yield(p.Event, err) {
				return
			}
		}
	}
}

// Position implements backend.Backend.
func (r *Router) Position(ctx context.Context) (position uint64, err error) {
	if t := r.Term(); t != nil {
		if position, err = t.Engine.Position(ctx); !errors.Is(err, watch.ErrStopped) || !t.Stopped() {
			return position, err
		}
	}
	for p, err := range r.pieces(ctx, call{kind: positionCall}) {
		return p.Position, err
	}
	return 0, watch.ErrStopped
}

// Snapshot implements backend.Backend. A change of leader cuts off a backup that has begun.
func (r *Router) Snapshot(t backend.Transfer) {
	go func() {
		for r.transfer(t) {
		}
	}()
}

// transfer reports whether it must be repeated.
func (r *Router) transfer(t backend.Transfer) (again bool) {
	announced := false
	for p, err := range r.pieces(r.life, call{kind: snapshotCall, withBytes: t.WithBytes, unsized: t.Unsized}) {
		switch {
		case err == errMoved && !announced:
			return true
		case p.failure.Kind != 0:
			t.Fail(p.failure.Text)
		case err != nil:
			t.Fail("SERVER_ERROR no snapshot: " + backend.ErrNoLeader.Error())
		case p.done:
			t.Done()
		case !announced:
			t.Announce(p.Position, p.size)
			if announced = true; t.WithBytes {
				continue
			}
		case t.Put(p.data):
			continue
		}
		break
	}
	return false
}
