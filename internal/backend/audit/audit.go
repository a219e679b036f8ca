// Package audit records administrative and destructive actions, and denied requests, in the server log.
//
// Lines are limited separately for each outcome, action and user, so a flood of one kind hides no
// other. What a limit leaves out is counted in a further line.
package audit

import (
	"log/slog"
	"sync"
	"time"

	"weensydb/internal/base/lockcheck"
)

const (
	window = time.Second // of a limit

	// maxText limits a text that a client has chosen, in bytes. Any key fits.
	maxText = 256
)

// An outcome is a kind of line.
type outcome struct {
	message string
	level   slog.Level
	limit   int // lines in a window
}

var (
	requested = outcome{"admin action requested", slog.LevelInfo, 10}
	completed = outcome{"admin action completed", slog.LevelInfo, 10}
	failed    = outcome{"admin action failed", slog.LevelWarn, 10}
	denied    = outcome{"request denied", slog.LevelWarn, 1}
)

// An Action says who has asked for what. Name and User each have their own limit, so a client must
// not be able to invent either.
type Action struct {
	Name    string
	Details []slog.Attr
	Remote  string // as "network:address"
	User    string // "" if there is none
}

// Text returns a detail whose value a client has chosen. It is a copy, of limited length.
func Text(key string, value []byte) slog.Attr {
	if len(value) > maxText {
		return slog.String(key, string(value[:maxText])+"...")
	}
	return slog.String(key, string(value))
}

// A Log writes from its own goroutine, so only Close waits for the logger. It is safe for concurrent
// use. A nil Log records nothing.
type Log struct {
	logger *slog.Logger
	writer sync.WaitGroup

	mu      lockcheck.Mutex // guards the rest
	counts  map[kind]int    // events in this window
	timer   *time.Timer     // ends the window; nil between windows
	queue   []slog.Record
	writing bool
	closed  bool
}

// A kind is what has a limit of its own.
type kind struct {
	outcome
	action, user string
}

// New returns a Log that writes to logger. The caller must close it.
func New(logger *slog.Logger) *Log { return &Log{logger: logger, counts: map[kind]int{}} }

// Requested records an action that is permitted, and is about to begin.
func (l *Log) Requested(a Action) { l.add(requested, a, nil) }

// Ended records the result of an action.
func (l *Log) Ended(a Action, err error) {
	if err != nil {
		l.add(failed, a, err)
	} else {
		l.add(completed, a, nil)
	}
}

// Denied records a request that is not permitted.
func (l *Log) Denied(a Action) { l.add(denied, a, nil) }

func (l *Log) add(o outcome, a Action, err error) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return
	}
	if l.timer == nil {
		l.timer = time.AfterFunc(window, l.endWindow)
	}
	k := kind{o, a.Name, a.User}
	l.counts[k]++
	if l.counts[k] > o.limit {
		return
	}
	line := newLine(o, a)
	if err != nil {
		line.AddAttrs(slog.String("err", err.Error()))
	}
	l.queueLocked(line)
}

func newLine(o outcome, a Action) slog.Record {
	line := slog.NewRecord(time.Now(), o.level, o.message, 0)
	line.AddAttrs(slog.String("action", a.Name))
	line.AddAttrs(a.Details...)
	if a.Remote != "" {
		line.AddAttrs(slog.String("remote", a.Remote))
	}
	if a.User != "" {
		line.AddAttrs(slog.String("user", a.User))
	}
	return line
}

// endWindow lets the window go on while the logger is behind, which bounds the queue.
func (l *Log) endWindow() {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.closed:
	case len(l.queue) > 0:
		l.timer.Reset(window)
	default:
		l.timer = nil
		l.countOmittedLocked()
	}
}

func (l *Log) countOmittedLocked() {
	for k, count := range l.counts {
		if count > k.limit {
			line := newLine(k.outcome, Action{Name: k.action, User: k.user})
			line.AddAttrs(slog.Int("others", count-k.limit))
			l.queueLocked(line)
		}
	}
	clear(l.counts)
}

func (l *Log) queueLocked(line slog.Record) {
	l.queue = append(l.queue, line)
	if !l.writing {
		l.writing = true
		l.writer.Go(l.write)
	}
}

func (l *Log) write() {
	ctx, handler := lineContext, l.logger.Handler()
	for lines := l.take(); len(lines) > 0; lines = l.take() {
		for _, line := range lines {
			if handler.Enabled(ctx, line.Level) {
				_ = handler.Handle(ctx, line) // as in slog.Logger, there is nobody to tell
			}
		}
	}
}

// take empties the queue. If it is empty, the writer must end.
func (l *Log) take() []slog.Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	lines := l.queue
	l.queue, l.writing = nil, len(lines) > 0
	return lines
}

// Close writes the remaining lines and counts. Later events are ignored.
func (l *Log) Close() {
	l.mu.Lock()
	l.closed = true
	if l.timer != nil {
		l.timer.Stop()
	}
	l.countOmittedLocked()
	l.mu.Unlock()
	l.writer.Wait()
}
