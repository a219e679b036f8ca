package server

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/logpage"
	"weensydb/internal/backend/watch"
	"weensydb/internal/base/chans"
	"weensydb/internal/wire"
)

const (
	// logPause is the time between two pages of a reader that is up to date.
	logPause = 50 * time.Millisecond

	// logHeartbeat is the longest time without a page while the database is available.
	logHeartbeat = time.Second

	// A page has at most logPageBytes, and 1/logPageShare of the buffer budget, unless one position needs more.
	logPageBytes = 512 << 10
	logPageShare = 16
)

// A background is a blocking call of the backend, on a goroutine of its own.
type background struct {
	cancel context.CancelFunc
	done   atomic.Bool
	err    error // valid once done is set
}

// startBackground runs call, and then wakes the session.
func startBackground(s *Session, call func(context.Context) error) *background {
	ctx, cancel := context.WithCancel(context.Background())
	b, wake := &background{cancel: cancel}, s.wake
	go func() {
		defer cancel()
		b.err = call(ctx)
		b.done.Store(true)
		wake()
	}()
	return b
}

// A logWatcher answers watch log. It alternates between three phases: it reads a page, puts it into the
// output, and pauses. A client that does not read therefore costs one page, and delays nothing.
type logWatcher struct {
	basicActivity
	cursor logpage.Cursor // of the last page that was read
	sent   time.Time      // when the last page was sent; zero before the first
	need   int            // see logpage.Page

	reading *background // or nil
	page    logpage.Page
	rest    []byte // of the page whose first line is in the output; nil between pages
	paused  atomic.Bool
}

func beginWatchLog(s *Session) {
	w := new(logWatcher)
	if len(s.req.Arg) > 0 {
		proof, err := base64.RawURLEncoding.AppendDecode(nil, s.req.Arg)
		if err == nil {
			w.cursor, err = logpage.ParseCursor(s.req.Compare, proof)
		}
		if err != nil {
			s.line("CLIENT_ERROR the proof of the position is malformed")
			return
		}
	}
	s.start(w)
	if s.client != nil {
		s.client.watching.Store(true)
	}
}

func (w *logWatcher) ready(*Session) bool {
	if w.reading != nil {
		return w.reading.done.Load()
	}
	return w.rest != nil || !w.paused.Load()
}

func (w *logWatcher) step(s *Session) {
	switch {
	case w.reading != nil:
		w.receive(s)
	case w.rest != nil:
		w.putData(s)
	case !w.sent.IsZero() && (s.in.size() > 0 || s.in.eof):
		s.line("END")
		s.endActivity()
	case s.env.shuttingDown():
		w.stop(s, causeOfStop(s))
	default:
		w.read(s)
	}
}

// read gets the memory for a page, and asks for it. The first page only verifies the cursor.
func (w *logWatcher) read(s *Session) {
	q := logpage.Request{After: w.cursor}
	if !w.sent.IsZero() {
		q.Limit = max(w.need, int(min(logPageBytes, s.env.Buffers.Limit()/logPageShare)))
	}
	acquired := s.account.acquireUpTo(heldActivity, 2*int64(q.Limit)) // A merge copies the page.
	if !acquired {
		s.postpone()
		return
	}
	db := s.env.Backend
	w.reading = startBackground(s, func(ctx context.Context) (err error) {
		w.page, err = db.ReadLog(ctx, q)
		return err
	})
}

// receive puts the first line of a page into the output, unless it has no news.
func (w *logWatcher) receive(s *Session) {
	err := w.reading.err
	w.reading = nil
	if err != nil {
		failLog(s, err)
		return
	}
	page := &w.page
	advanced := page.Cursor.Position > w.cursor.Position
	w.cursor, w.need = page.Cursor, page.Need
	if !page.More && !w.sent.IsZero() {
		w.pause(s.wake)
	}
	if !advanced && time.Since(w.sent) < logHeartbeat {
		w.endPage(s)
		return
	}
	s.account.set(heldActivity, min(int64(cap(page.Data)), s.account.held[heldActivity]))
	proof := base64.RawURLEncoding.EncodeToString(page.Cursor.Proof())
	longLine(s, fmt.Sprintf("PAGE %d %d %s", page.Cursor.Position, len(page.Data), proof))
	w.sent, w.rest = time.Now(), page.Data
	if w.rest == nil {
		w.rest = []byte{}
	}
}

func (w *logWatcher) pause(wake func()) {
	w.paused.Store(true)
	time.AfterFunc(logPause, func() {
		w.paused.Store(false)
		wake()
	})
}

// putData puts as much of the page into the output as fits.
func (w *logWatcher) putData(s *Session) {
	w.rest = s.out.putPiece(w.rest)
	if len(w.rest) == 0 {
		s.line("")
		w.endPage(s)
	}
}

func (w *logWatcher) endPage(s *Session) {
	w.rest = nil
	w.page.Release()
	s.account.release(heldActivity)
}

func (w *logWatcher) leave(s *Session) { w.stop(s, stopLeader) }

// stop ends the session. In the middle of a page there is no last line, which would be read as its data.
func (w *logWatcher) stop(s *Session, cause stopCause) bool {
	line := wire.ErrNotLeader
	switch {
	case w.rest != nil:
		line = ""
	case cause == stopRights:
		line = wire.ErrDenied
	case cause != stopLeader:
		line = errLogStopped
	}
	s.endActivity()
	s.hangUp(line)
	return true
}

func (w *logWatcher) close(*Session) {
	if w.reading != nil {
		w.reading.cancel()
	}
}

// A logStatus answers watch log status.
type logStatus struct {
	basicActivity
	asking *background
	reply  string
}

// beginLogStatus reads the clock before the position, so that no record with an earlier time follows that.
func beginLogStatus(s *Session) {
	a, db := new(logStatus), s.env.Backend
	a.asking = startBackground(s, func(ctx context.Context) error {
		q, answered := backend.Query{Kind: backend.Clock}, make(chan struct{}, 1)
		done := db.Query(&q, backend.NewTicket(func() { chans.Signal(answered) }))
		if !done {
			<-answered
		}
		if q.Err != nil {
			return q.Err
		}
		position, err := db.Position(ctx)
		identity := wire.FormatIdentity(q.Database)
		a.reply = fmt.Sprintf("LOG %s %d %d %d %016x", identity, position, q.Clock, q.RetainedLog, q.Process)
		return err
	})
	s.start(a)
}

func (a *logStatus) ready(*Session) bool { return a.asking.done.Load() }
func (a *logStatus) close(*Session)      { a.asking.cancel() }

func (a *logStatus) step(s *Session) {
	if a.asking.err != nil {
		failLog(s, a.asking.err)
		return
	}
	longLine(s, a.reply)
	s.endActivity()
}

func (a *logStatus) leave(s *Session) {
	s.endActivity()
	s.sayNotLeader(wire.ErrNotLeader)
}

const errLogStopped = "SERVER_ERROR the database is stopping"

// failLog ends watch log, or its status, with the line for an error of the backend.
func failLog(s *Session, err error) {
	switch {
	case errors.Is(err, watch.ErrCompacted):
		longLine(s, wire.ErrCompacted+strings.TrimPrefix(err.Error(), watch.ErrCompacted.Error()))
	case errors.Is(err, watch.ErrNoLog):
		s.line(wire.ErrWatchNoLog)
	case errors.Is(err, errors.ErrUnsupported):
		longLine(s, logpage.OldFormatReply)
	case errors.Is(err, backend.ErrUnavailable):
		s.line("SERVER_ERROR " + err.Error())
	case s.env.router != nil:
		s.noLeader(false)
	default:
		s.hangUp(errLogStopped)
	}
	s.endActivity()
}

// longLine is Session.line for one that may exceed replyRoom.
func longLine(s *Session, line string) {
	s.out.forceRoom(len(line) + replyRoom)
	s.line(line)
}
