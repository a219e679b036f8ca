package backend

import (
	"sync/atomic"
	"time"

	"weensydb/internal/core/storeop"
	"weensydb/store"
)

// MinDropWait is how long a write waits for the log before it may be dropped. A client that half-closes
// its connection looks like one that has given up, and must be served unless the log is overloaded.
const MinDropWait = 500 * time.Millisecond

// A Journey is what the queue in front of the log knows about the request of a Ticket.
type Journey struct {
	// The leader sets these for a routed window.
	Waited    time.Duration // before it arrived, if it was sent again
	Following int           // bytes of its other requests

	LastTurn time.Time // when a request that had waited was last admitted

	withdrawn atomic.Bool
}

// JourneyOf returns the Journey of t. It is no method, because package server exports Ticket.
func JourneyOf(t *Ticket) *Journey { return &t.journey }

// Withdraw precedes Abandon if the client has given up. A write that still waits for room in the log may
// then end with Dropped. It may be called from any goroutine.
func (j *Journey) Withdraw() { j.withdrawn.Store(true) }

// Withdrawn reports whether Withdraw has been called.
func (j *Journey) Withdrawn() bool { return j.withdrawn.Load() }

// Paces reports whether req is of a kind that waits in the queue in front of an overloaded log.
func Paces(req *store.Request) bool {
	p := storeop.Of(req.Op)
	switch p.Scope {
	case storeop.OneItem, storeop.TwoItems:
		return !p.ReadOnly && req.Op != store.Evict
	case storeop.Locks:
		return req.Lock.Op.Sends()
	case storeop.Transaction:
		for i := range req.Tx.Requests {
			if Paces(&req.Tx.Requests[i]) {
				return true
			}
		}
	}
	return false
}
