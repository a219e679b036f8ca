package server

import (
	"log/slog"
	"sync/atomic"
	"time"

	"weensydb/internal/wire"
)

// hangups limits one kind of message about clients to one line
// a second, since whoever can connect can make them.
type hangups struct {
	last   atomic.Int64 // Unix ms
	silent atomic.Int64 // how many were not logged since
	busy   atomic.Bool  // a line is being written
}

// hangupPause is the least time between two lines, in ms.
const hangupPause = 1000

func (h *hangups) log(l *slog.Logger, now int64, d wire.Dialect, reason string) {
	h.limit(now, func() {
		l.Info("connection closed", "listener", d.String(), "reason", reason, "others", h.silent.Swap(0))
	})
}

// warn reports a client that access control has refused.
func (h *hangups) warn(e *env, message string, c *client, detail slog.Attr) {
	remote, now := c.remote, epoch.UnixMilli()+time.Since(epoch).Milliseconds() // it never goes back
	h.limit(now, func() { e.Logger.Warn(message, "remote", remote, detail, "others", h.silent.Swap(0)) })
}

// limit does not wait for the line to be written, since a log may be slow and a
// session must not be.
func (h *hangups) limit(now int64, write func()) {
	if !h.busy.CompareAndSwap(false, true) {
		h.silent.Add(1)
		return
	}
	if now-h.last.Load() < hangupPause {
		h.silent.Add(1)
		h.busy.Store(false)
		return
	}
	h.last.Store(now)
	go func() {
		defer h.busy.Store(false)
		write()
	}()
}
