package simulated

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"weensydb/internal/testutil/linear"
)

// A lockVerb is what has happened to a lock, or to the item that it protects.
type lockVerb string

const (
	granted  lockVerb = "grant"
	released lockVerb = "release"
	written  lockVerb = "write" // stores the fence in the item, if the fence is current
	seen     lockVerb = "read"  // finds the fence in the item
)

// A lockEvent is a request with its reply.
type lockEvent struct {
	verb       lockVerb
	fence      uint64
	call, back time.Duration
	until      time.Duration // of a grant: the earliest end of its lease
	lost       bool          // the reply says that the fence is not current
	unknown    bool          // there was no reply
}

type lockState struct {
	newest uint64 // fence
	held   bool
	until  time.Duration
	item   uint64
}

// step returns the state after e, and whether e is possible in s. An event without a reply may
// take effect at any later time, and so after all others.
func (s lockState) step(e lockEvent) (bool, lockState) {
	current, expired := s.held && s.newest == e.fence, e.back >= s.until
	switch {
	case e.verb == granted:
		return e.fence > s.newest && (!s.held || expired), lockState{e.fence, true, e.until, s.item}
	case e.verb == seen:
		return e.fence == s.item, s
	case !current:
		return e.lost || e.unknown, s
	case e.lost && !e.unknown:
		s.held = false
		return expired, s
	case e.verb == released:
		s.held = false
	default:
		s.item = e.fence
	}
	return true, s
}

var lockModel = porcupine.Model{
	Init: func() any { return lockState{} },
	Step: func(s, e, _ any) (bool, any) { return s.(lockState).step(e.(lockEvent)) },
}

// checkLock checks the events of one lock.
func checkLock(events []lockEvent) error {
	var ops []porcupine.Operation
	for _, e := range events {
		ops = append(ops, porcupine.Operation{Input: e, Call: int64(e.call), Return: int64(e.back)})
	}
	result := porcupine.CheckOperationsTimeout(lockModel, ops, linear.CheckLimit)
	if result == porcupine.Ok {
		return nil
	}
	var text strings.Builder
	for _, e := range events {
		fmt.Fprintf(&text, "\n%+v", e)
	}
	return fmt.Errorf("the history of the lock is %s:%s", result, &text)
}

func TestLockModelCatches(t *testing.T) {
	const long = time.Hour
	first, second := lockEvent{verb: granted, fence: 5, until: long}, lockEvent{verb: granted, fence: 9, until: long}
	short, release := lockEvent{verb: granted, fence: 5}, lockEvent{verb: released, fence: 5}
	write, read := lockEvent{verb: written, fence: 5}, lockEvent{verb: seen, fence: 5}
	stale, perhaps := lockEvent{verb: written, fence: 5, lost: true}, lockEvent{verb: written, fence: 5, unknown: true}
	for _, c := range []struct {
		name   string
		legal  bool
		events []lockEvent
	}{
		{"two holders in turn", true, []lockEvent{first, write, release, stale, second, read}},
		{"an expired lease", true, []lockEvent{short, second, stale}},
		{"a write whose reply was lost", true, []lockEvent{short, perhaps, read}},
		{"a token out of order", false, []lockEvent{second, {verb: released, fence: 9}, first}},
		{"a token issued twice", false, []lockEvent{first, release, first}},
		{"a lease that ends early", false, []lockEvent{first, second}},
		{"a lost grant", false, []lockEvent{first, stale}},
		{"a lost grant at its release", false, []lockEvent{first, {verb: released, fence: 5, lost: true}}},
		{"a write with an old token", false, []lockEvent{short, second, write}},
		{"a refused write that took effect", false, []lockEvent{short, stale, read}},
		{"a lost write", false, []lockEvent{first, write, {verb: seen}}},
	} {
		events := slices.Clone(c.events)
		for i := range events {
			events[i].call, events[i].back = time.Duration(2*i), time.Duration(2*i+1)
		}
		if err := checkLock(events); (err == nil) != c.legal {
			t.Errorf("%s: legal is %v, but the result is %v", c.name, c.legal, err)
		}
	}
}
