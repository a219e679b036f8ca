package route

import (
	"time"

	"weensydb/internal/backend"
)

// The windows of a proxy's connection have a backend.Window.Deadline, after which the proxy may tell its client that
// the outcome is unknown. A Sender gives up a window at that time, unless it is on its way. It also translates the
// deadline to the Leader's clock, and the Table checks that where it checks the channel's lease.

// A leaderClock relates the Leader's clock to the Sender's. The reading is older than its arrival, so a translated
// deadline is never too late.
type leaderClock struct {
	reading, arrival time.Duration
}

// deadline returns head.deadline for w. now is a recent time of the Sender.
func (c *leaderClock) deadline(w *backend.Window, now time.Duration) time.Duration {
	if !w.Effects || w.Deadline.IsZero() {
		return 0
	}
	return max(1, c.reading+now-c.arrival+time.Until(w.Deadline))
}

func (f *Flight) expired() bool { return f.window != nil && f.window.Expired() }

// allowedUntil returns the store.Result.Allowed of a window with a head.deadline.
func (ch *Channel) allowedUntil(deadline time.Duration) func() bool {
	if deadline == 0 {
		return ch.allowed
	}
	return func() bool { return ch.valid() && ch.leader.config.Now() <= deadline }
}
