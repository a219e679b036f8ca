package server

import "time"

// A stopwatch adds up intervals. It reads the clock only to start and to stop.
type stopwatch struct {
	total   time.Duration // of the intervals that have ended
	started time.Duration // since epoch
	running bool
}

func (w *stopwatch) start() { w.started, w.running = time.Since(epoch), true }

func (w *stopwatch) stop() {
	if w.running {
		w.total = w.at(time.Since(epoch))
		w.running = false
	}
}

// at returns the total at a time since epoch.
func (w *stopwatch) at(now time.Duration) time.Duration {
	if !w.running {
		return w.total
	}
	return w.total + max(0, now-w.started)
}
