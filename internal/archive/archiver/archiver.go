// Package archiver follows the log of a database, and stores it in an archive together with bases.
//
// Once in each interval, the archiver asks the server for a mark: its position and its clock. A segment is sealed
// when the stream has passed that position. All times that a restore relies on therefore come from the server,
// and the archiver's own clock only paces it.
//
// Several archivers can have the same archive, and their servers can be copies of one another; see standby.go.
//
// A session continues one run, across lost connections, until there is a gap, the server has another database,
// the archive loses objects, or another archiver stores a segment first. Its goroutines share a buffer:
//
//	follow     reads pages and marks, on two connections that fail together
//	upload     seals and stores the segments in order
//	takeBases  uploads a backup when one is due, has it named in a header, and applies retention
//	maintain   writes indexes, and checks that the newest base exists
package archiver

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/archive/logstream"
	"weensydb/internal/base/chans"
)

// Config is that of an Archiver. All fields are required, apart from the last four.
type Config struct {
	Store archive.Store

	// Dial connects and logs in. An error that matches logstream.ErrRefused ends an archiver that has never been
	// connected.
	Dial    func(context.Context) (net.Conn, error)
	Timeout time.Duration // for the silence of a server

	Interval  time.Duration // between segments
	BaseEvery time.Duration
	Keep      time.Duration // how far back a restore must reach

	Log *slog.Logger
	Now func() time.Time // the wall clock, for retention and for comparison with the server's

	Recipients   archive.Recipients
	NoEncryption bool // an encrypted archive may continue without Recipients
	SingleWriter bool // the Store may ignore the condition of Create

	Prepared func() // is called by Run once the Store has an archive
}

// An Archiver is safe for concurrent use.
type Archiver struct {
	Config

	// Only one goroutine at a time uses each of these.
	connected bool            // a stream has started
	gap       gap             // that ended the last session
	newest    *archive.Header // of the last session, or nil
	unleased  archive.Sum     // of the last header that this process has stored, or whose lease it has seen end
	basePause time.Duration   // before the next base; it grows while bases fail

	mu    sync.Mutex // guards state
	state State
}

// A gap says that the stream cannot continue a header.
type gap struct {
	after archive.Sum
	cause string
}

// State describes the progress of an Archiver. Times are Unix milliseconds, and 0 if there is none.
type State struct {
	Identity   string
	Restorable int64 // the newest time that can be restored
	Base       int64 // when the newest base began
	Verified   int64
	Began      int64 // the current run
	Gap        int64 // Began, unless the run is the first of its database
	Replaced   int64 // Began, if the run is the first of its database but not of the archive

	Skew     time.Duration // of the server's clock against the archiver's
	Empty    bool          // the run has no base yet, and it is the first or follows a loss
	Standby  bool
	Conflict bool // the archive continues with the history of another server
	Failures Failures
}

// Failures counts failed attempts.
type Failures struct {
	Connections, Uploads, Bases uint64
	Retention                   uint64 // since its last success
}

// New returns an Archiver that is not yet running.
func New(c Config) *Archiver { return &Archiver{Config: c} }

// State returns the current state.
func (a *Archiver) State() State {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.state
}

func (a *Archiver) update(change func(*State)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change(&a.state)
}

// observe takes the state from the newest stored header, which must have the history of the archiver's server.
func (a *Archiver) observe(h *archive.Header) {
	a.update(func(s *State) {
		if s.Identity != h.Identity {
			*s = State{Identity: h.Identity, Skew: s.Skew, Standby: s.Standby, Failures: s.Failures}
		}
		if h.Base != (archive.Base{}) {
			s.Base = h.Base.Began
		}
		s.Empty = h.Base == archive.Base{} && (h.Run == 1 || strings.HasPrefix(h.Cause, lossCause))
		if isRestorable(h) {
			s.Restorable = h.Complete.Time
		} else if s.Empty {
			s.Restorable = 0
		}
		s.Began = h.Began
		if h.Run > 1 {
			s.Gap = h.Began
		} else if h.Cause != "" {
			s.Replaced = h.Began
		}
	})
}

// isRestorable reports whether the mark of h can be reached from its base. With shards, a base has the time of the
// fastest clock, and a mark that of the slowest.
func isRestorable(h *archive.Header) bool {
	return h.Base != archive.Base{} && h.Base.Time <= h.Complete.Time
}

// ErrEncrypted ends an archiver that would add plain objects to an encrypted archive.
var ErrEncrypted = errors.New("the archive is encrypted")

// Run archives until ctx ends, and then tries briefly to store what the server has acknowledged so far.
// It returns an error only if its configuration cannot work.
func (a *Archiver) Run(ctx context.Context) error {
	if err := archive.Prepare(ctx, a.Store, a.SingleWriter); err != nil && ctx.Err() == nil {
		return err
	}
	if a.Prepared != nil && ctx.Err() == nil {
		a.Prepared()
	}
	if a.SingleWriter {
		a.Store = archive.SingleWriter(a.Store)
	}
	defer a.startReports(ctx)()
	retry := retrier{log: a.Log, message: "cannot start archiving"}
	for ctx.Err() == nil {
		s, err := a.begin(ctx)
		refused := errors.Is(err, logstream.ErrRefused) && !a.connected
		switch {
		case refused || errors.Is(err, ErrEncrypted):
			return err
		case err != nil:
			a.update(func(s *State) { s.Failures.Connections++ })
			retry.fail(ctx, err)
			continue
		}
		a.connected = true
		retry.reset()
		switch err := s.run(ctx); {
		case errors.Is(err, archive.ErrOtherWriter):
			a.standBy(ctx, s.database)
		case archive.IsDamage(err):
			a.Log.Warn("the archive has lost an object", "error", err)
			a.update(func(s *State) { s.Restorable = 0 })
		}
		chans.Sleep(ctx, minRetryPause)
	}
	return nil
}

const (
	minRetryPause = 250 * time.Millisecond
	maxRetryPause = 2 * time.Second
)

// A retrier paces the attempts of an operation, and logs each new error, or the same one once a minute.
type retrier struct {
	log     *slog.Logger
	message string

	pause  time.Duration
	last   string
	logged time.Time
}

// fail waits for the next attempt, and reports whether ctx is still active.
func (r *retrier) fail(ctx context.Context, err error) bool {
	if ctx.Err() != nil {
		return false
	}
	quiet := time.Since(r.logged)
	if err.Error() != r.last && quiet > 10*time.Second || quiet > time.Minute {
		r.log.Warn(r.message+"; retrying", "error", err)
		r.last, r.logged = err.Error(), time.Now()
	}
	r.pause = min(max(2*r.pause, minRetryPause), maxRetryPause)
	return chans.Sleep(ctx, r.pause)
}

// reset reports whether an attempt has failed since the last reset.
func (r *retrier) reset() bool {
	failed := r.pause > 0
	r.pause, r.last, r.logged = 0, "", time.Time{}
	return failed
}

// A connection is closed when the context of its dial ends.
type connection struct {
	*logstream.Conn
	close func()
}

func (a *Archiver) dial(ctx context.Context) (*connection, error) {
	socket, err := a.Dial(ctx)
	if err != nil {
		return nil, err
	}
	closeSocket := sync.OnceFunc(func() { socket.Close() })
	stop := context.AfterFunc(ctx, closeSocket)
	return &connection{logstream.New(socket, a.Timeout), func() { stop(); closeSocket() }}, nil
}

// askOnce connects only to ask one question.
func askOnce[T any](ctx context.Context, a *Archiver, question func(*connection) (T, error)) (answer T, err error) {
	c, err := a.dial(ctx)
	if err != nil {
		return answer, err
	}
	defer c.close()
	return question(c)
}

// askStatus also compares the clocks.
func (a *Archiver) askStatus(c *connection) (logstream.Status, error) {
	own, sent := a.Now(), time.Now()
	status, err := c.Status()
	if err != nil {
		return status, fmt.Errorf("asking for the position: %w", err)
	}
	if time.Since(sent) < time.Second {
		a.update(func(s *State) { s.Skew = time.UnixMilli(status.Clock).Sub(own) })
	}
	return status, nil
}
