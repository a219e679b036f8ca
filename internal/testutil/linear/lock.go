package linear

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// This file is the sequential specification of two locks and of an item that their holders write. It has
// no queue of waiters, so a request for a lock may always be refused. A lease may end at any time after
// its holder has stopped counting on it.

// ErrLockHistory is the error of CheckLocks.
var ErrLockHistory = errors.New("the history of the locks is not linearizable")

// A LockVerb is the kind of a LockEvent.
type LockVerb string

// The verbs of a LockEvent.
const (
	Acquire   LockVerb = "lock"
	Renew     LockVerb = "renew"
	Release   LockVerb = "unlock"
	WriteItem LockVerb = "write" // if Fence is current, or 0
	ReadItem  LockVerb = "read"
)

// The bits of LockEvent.Names.
const (
	FirstLock = 1 << iota
	SecondLock
)

// A LockEvent is a request with its reply. All times are on one clock.
type LockEvent struct {
	Client int
	Verb   LockVerb
	Names  int    // the locks that it concerns; only Acquire can have both
	Fence  uint64 // that was granted or presented
	Value  uint64 // that was written or read; the item begins as 0

	Call, Return time.Duration
	Until        time.Duration // of Acquire and Renew: the earliest end of the lease

	Refused  bool // the lock is busy, or the fence is not current
	Repeated bool // an earlier attempt got no reply, and may have taken effect
	Unknown  bool // of Release and WriteItem: there was no reply, and it may have taken effect before Return
}

// A lease with fence 0 stands for a free lock.
type lease struct {
	fence uint64
	until time.Duration
}

type lockState struct {
	leases      [2]lease
	newestFence uint64
	value       uint64
	now         time.Duration // at least: the end of the latest lease that has expired
}

// step returns the states to which e can lead. There are none if e is impossible in s.
func (s lockState) step(e LockEvent) []any {
	current := s.leases[e.Names/SecondLock]
	unfenced := e.Verb == WriteItem && e.Fence == 0
	held := current.fence == e.Fence && !unfenced
	allowed := held || unfenced

	var next []lockState
	switch {
	case e.Verb == ReadItem:
		if e.Value == s.value {
			next = append(next, s)
		}
	case e.Verb == Acquire && e.Refused:
		next = append(next, s)
	case e.Verb == Acquire:
		if e.Fence > s.newestFence {
			next = append(next, s.grant(e))
		}
	case e.Unknown:
		next = append(next, s)
		if allowed {
			next = append(next, s.apply(e))
		}
	case !e.Refused:
		if allowed {
			next = append(next, s.apply(e))
		}
	case !allowed:
		next = append(next, s)
	case e.Verb == Release && e.Repeated:
		next = append(next, s.apply(e))
	case held: // the lease must have ended
		next = append(next, s.expire(current))
	}

	var inTime []any
	for _, state := range next {
		if state.now <= e.Return {
			inTime = append(inTime, state)
		}
	}
	return inTime
}

// grant gives the locks to e, once their previous leases have expired.
func (s lockState) grant(e LockEvent) lockState {
	for i := range s.leases {
		if e.Names&(1<<i) != 0 {
			s = s.expire(s.leases[i])
			s.leases[i] = lease{e.Fence, e.Until}
		}
	}
	s.newestFence = e.Fence
	return s
}

// apply executes a Renew, a Release or a WriteItem.
func (s lockState) apply(e LockEvent) lockState {
	switch e.Verb {
	case Renew:
		for i, l := range s.leases {
			if l.fence == e.Fence {
				s.leases[i].until = max(l.until, e.Until)
			}
		}
	case Release:
		s = s.free(e.Fence)
	case WriteItem:
		s.value = e.Value
	}
	return s
}

// expire advances the time to the end of l, and frees its locks.
func (s lockState) expire(l lease) lockState {
	s.now = max(s.now, l.until)
	return s.free(l.fence)
}

func (s lockState) free(fence uint64) lockState {
	for i, l := range s.leases {
		if l.fence == fence {
			s.leases[i] = lease{}
		}
	}
	return s
}

var lockModel = (&porcupine.NondeterministicModel{
	Init: func() []any { return []any{lockState{}} },
	Step: func(s, e, _ any) []any { return s.(lockState).step(e.(LockEvent)) },
}).ToModel()

// shownLockEvents is how many events an error lists.
const shownLockEvents = 1000

// CheckLocks returns an error that wraps ErrLockHistory, unless the specification explains the events.
func CheckLocks(events []LockEvent) error {
	var ops []porcupine.Operation
	for _, e := range events {
		ops = append(ops, porcupine.Operation{Input: e, Call: int64(e.Call), Return: int64(e.Return)})
	}
	result := porcupine.CheckOperationsTimeout(lockModel, ops, CheckLimit)
	if result == porcupine.Ok {
		return nil
	}
	sorted := slices.Clone(events)
	slices.SortFunc(sorted, func(a, b LockEvent) int { return cmp.Compare(a.Call, b.Call) })
	shown := sorted[max(0, len(sorted)-shownLockEvents):]
	var text strings.Builder
	for _, e := range shown {
		fmt.Fprintf(&text, "\n%+v", e)
	}
	return fmt.Errorf("%w (%s); the last %d of %d events:%s", ErrLockHistory, result, len(shown), len(events), &text)
}
