package archiver

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/docker/go-units"

	"weensydb/internal/archive"
	"weensydb/internal/archive/logstream"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/textio"
)

// A session continues one run.
type session struct {
	*Archiver
	database *archive.Database
	first    archive.Header
	delay    time.Duration // how long to wait for another archiver to store the first segment
	buffer   *buffer
	rate     rateCheck
}

func (a *Archiver) newSession(d *archive.Database, first archive.Header, last *archive.Header, delay time.Duration) *session {
	first.Interval = a.Interval.Milliseconds()
	return &session{Archiver: a, database: d, first: first, delay: delay, buffer: newBuffer(first, last)}
}

// stopGrace is how long an archiver that is told to stop tries to store the rest of the log.
const stopGrace = 5 * time.Second

var errOtherDatabase = errors.New("the server has another database")

// run returns why the session has ended.
func (s *session) run(caller context.Context) error {
	ctx, end := context.WithCancelCause(context.WithoutCancel(caller))
	var all sync.WaitGroup
	defer all.Wait()
	defer end(nil)
	work, endWork := context.WithCancel(ctx) // for what may be abandoned at any time
	defer endWork()
	all.Go(func() { end(s.upload(ctx)) })
	all.Go(func() { s.takeBases(work) })
	all.Go(func() {
		if err := s.maintain(work); err != nil {
			end(err)
		}
	})
	all.Go(func() {
		err := s.follow(ctx)
		endWork()
		s.newest = s.buffer.awaitEmpty(ctx)
		if errors.Is(err, logstream.ErrGap) && s.newest != nil {
			s.gap = gap{after: s.newest.Sum, cause: err.Error()}
		}
		end(err)
	})
	select {
	case <-ctx.Done():
	case <-caller.Done():
		endWork()
		s.storeRest(ctx)
	}
	return context.Cause(ctx)
}

func (s *session) storeRest(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, stopGrace)
	defer cancel()
	if !s.buffer.storeAll(ctx) {
		s.Log.Warn("stopping before the archive has caught up; the next start continues from the retained log")
	}
}

// stallAfter is the time without a page after which the archive records that it may lack writes.
const stallAfter = 10 * time.Second

// follow fills the buffer until the run cannot continue.
func (s *session) follow(ctx context.Context) error {
	retry := retrier{log: s.Log, message: "cannot read the log"}
	lastPage := time.Now()
	for {
		err := s.followOnce(ctx, func() {
			lastPage = time.Now()
			if retry.reset() {
				s.Log.Info("reading the log again")
			}
		})
		s.buffer.disconnect()
		if errors.Is(err, logstream.ErrGap) || errors.Is(err, errOtherDatabase) {
			return err
		}
		s.update(func(s *State) { s.Failures.Connections++ })
		if time.Since(lastPage) >= stallAfter && ctx.Err() == nil {
			s.buffer.stall(textio.Excerpt(err.Error(), maxCause))
		}
		if !retry.fail(ctx, err) {
			return ctx.Err()
		}
	}
}

// followOnce reads until a connection fails, and calls progress after each page. The connection for marks is older
// than the stream, and neither outlives the other. Marks therefore come from the history that the server has proved.
func (s *session) followOnce(ctx context.Context, progress func()) error {
	ctx, end := context.WithCancelCause(ctx)
	var marker sync.WaitGroup
	defer marker.Wait()
	defer end(nil)
	marks, err := s.dial(ctx)
	if err != nil {
		return err
	}
	if _, err := s.mark(marks); err != nil {
		return err
	}
	stream, err := s.dial(ctx)
	if err != nil {
		return err
	}
	if _, err := stream.Watch(s.database.Identity, s.buffer.cursor()); err != nil {
		return err
	}
	s.buffer.connect()
	marker.Go(func() { end(s.takeMarks(ctx, marks)) })
	for s.buffer.awaitRoom(ctx) {
		page, err := stream.Next()
		if err == nil {
			err = s.buffer.addPage(page)
		}
		if err != nil {
			end(err)
			break
		}
		progress()
	}
	return context.Cause(ctx)
}

func (s *session) mark(c *connection) (mark, error) {
	requests := s.buffer.requests()
	status, err := s.askStatus(c)
	if err != nil {
		return mark{}, err
	}
	if status.Identity != s.database.Identity {
		return mark{}, errOtherDatabase
	}
	s.rate.retained.Store(status.RetainedLog)
	return mark{archive.Mark{Time: status.Clock, Position: status.Position}, status.Instance, requests}, nil
}

// takeMarks asks for a mark in each interval, and after each request.
func (s *session) takeMarks(ctx context.Context, c *connection) error {
	ticker := time.NewTicker(s.Interval)
	defer ticker.Stop()
	for {
		m, err := s.mark(c)
		if err != nil {
			return err
		}
		s.buffer.addMark(m)
		select {
		case <-ticker.C:
		case <-s.buffer.markNow:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (s *session) logStart() {
	switch h := &s.first; {
	case h.Number != h.Run:
		s.Log.Info("continuing the archive", "database", h.Identity, "segment", h.Number, "position", h.After)
	case h.Cause == "":
		s.Log.Info("starting the archive", "database", h.Identity, "position", h.After)
	default:
		s.Log.Warn("starting a new run; nothing can be restored between the previous one and the next base",
			"database", h.Identity, "run", h.Run, "position", h.After, "cause", h.Cause)
	}
}

// upload stores the segments in order, until another archiver has taken a number or a segment is lost.
func (s *session) upload(ctx context.Context) error {
	if err := s.awaitTurn(ctx); err != nil {
		return err
	}
	s.logStart()
	retry := retrier{log: s.Log, message: "cannot store a segment"}
	for {
		segment := s.buffer.next(ctx)
		if segment == nil {
			return ctx.Err()
		}
		data, err := segment.Seal(s.Recipients)
		if err != nil {
			s.Log.Error("cannot seal a segment", "error", err)
			return err
		}
		for {
			err := s.database.Append(ctx, &segment.Header, data)
			if err == nil {
				// A Store that was emptied, or replaced by an older copy, accepts any segment.
				err = s.database.CheckPrevious(ctx, &segment.Header)
			}
			if err == nil {
				break
			} else if errors.Is(err, archive.ErrOtherWriter) || archive.IsDamage(err) {
				return err
			}
			s.update(func(s *State) { s.Failures.Uploads++ })
			if !retry.fail(ctx, err) {
				return ctx.Err()
			}
		}
		if retry.reset() {
			s.Log.Info("storing segments again")
		}
		s.unleased = segment.Sum
		s.observe(&segment.Header)
		if covered, short := s.rate.add(&segment.Header); short {
			s.Log.Warn(fmt.Sprintf("the server's retained log covers only %v of writes, so a longer outage of the archiver "+
				"can leave a gap: raise --retain-log", covered), "retained", units.BytesSize(float64(s.rate.retained.Load())))
		}
		s.buffer.markStored()
	}
}

// maintain writes indexes, and reads the time of the last verification. It fails if the newest base is lost.
func (s *session) maintain(ctx context.Context) error {
	var indexed uint64 // all indexes before this one were written
	for {
		h := s.buffer.awaitHeader(ctx, func(*archive.Header) bool { return true })
		if h == nil {
			return nil
		}
		if h.Base != (archive.Base{}) {
			if err := s.database.CheckBase(ctx, h.Base); archive.IsDamage(err) {
				return err
			}
		}
		s.readVerified(ctx, s.database)
		if due := (h.Number + 1) / archive.IndexSize; due > indexed {
			if err := s.database.WriteIndexes(ctx, h.Number); err == nil {
				indexed = due
			} else if ctx.Err() == nil {
				s.Log.Warn("cannot write an index", "error", err)
			}
		}
		chans.Sleep(ctx, time.Minute)
	}
}
