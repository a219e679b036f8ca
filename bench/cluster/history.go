//go:build linux

package main

import (
	"fmt"
	"time"
)

// An outcome is the result of a request of an independent client, with all its attempts.
type outcome struct {
	due, end time.Duration // since the start of the load; end is 0 while it is in progress
	served   bool          // an attempt succeeded within its timeout
}

func (o outcome) inTime() bool { return o.served && o.end-o.due <= clientTimeout }

// A history is the requests of a load up to a moment, in the order in which they were due.
type history struct {
	outcomes []outcome
	now      time.Duration
}

// between returns the requests that were due in [from, to).
func (h history) between(from, to time.Duration) (found []outcome) {
	for _, o := range h.outcomes {
		if o.due >= from && o.due < to {
			found = append(found, o)
		}
	}
	return found
}

// horizon returns the time before which every request is known to be in time or not.
func (h history) horizon() (horizon time.Duration) {
	for _, o := range h.outcomes {
		horizon = o.due
		if o.end == 0 && h.now-o.due <= clientTimeout {
			break
		}
	}
	return horizon
}

// Service is steady if steadyPercent of the requests of steadyWindow are answered in time.
const (
	steadyPercent = 90
	steadyWindow  = 5 * time.Second
)

// A verdict says when the service became steady.
type verdict struct {
	known  bool // the history suffices
	steady bool // within the limit
	after  time.Duration
}

func (v verdict) show(limit time.Duration) string {
	if !v.steady {
		return fmt.Sprintf("not within %g", limit.Seconds())
	}
	return fmt.Sprintf("%.1f", v.after.Seconds())
}

// steadyAfter finds the first request, due at most limit after since, that was answered in time and that begins
// a window with steady service. The time is 0 if that is the first request of all.
func (h history) steadyAfter(since, window, limit time.Duration) verdict {
	horizon := h.horizon()
	known := h.between(since, horizon)
	end, inTime := 0, 0 // of known[i:end], the window of known[i]
	for i, first := range known {
		if first.due > since+limit {
			break
		}
		for ; end < len(known) && known[end].due < first.due+window; end++ {
			inTime += count(known[end].inTime())
		}
		if !first.inTime() {
			continue
		}
		if horizon < first.due+window {
			return verdict{}
		}
		if 100*inTime >= steadyPercent*(end-i) {
			if i == 0 {
				return verdict{known: true, steady: true}
			}
			return verdict{known: true, steady: true, after: first.due - since}
		}
		inTime--
	}
	return verdict{known: horizon > since+limit}
}

// goodput returns the requests per second that were served in [from, to), by any attempt.
func (h history) goodput(from, to time.Duration) float64 {
	served := 0
	for _, o := range h.outcomes {
		served += count(o.served && o.end >= from && o.end < to)
	}
	return float64(served) / (to - from).Seconds()
}

// summarize returns how many of the finished requests were served, and the latency of the slowest of these.
func summarize(outcomes []outcome) string {
	served, slowest := 0, time.Duration(0)
	for _, o := range outcomes {
		if o.served {
			served++
			slowest = max(slowest, o.end-o.due)
		}
	}
	if served == 0 {
		return fmt.Sprintf("0 of %d", len(outcomes))
	}
	return fmt.Sprintf("%d of %d, within %.1f s", served, len(outcomes), slowest.Seconds())
}
