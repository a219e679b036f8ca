package cluster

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
	grant   lockVerb = "grant"
	release lockVerb = "release"
	write   lockVerb = "write" // stores the fence in the item, if the fence is current
	read    lockVerb = "read"  // finds the fence in the item
)

// A lockEvent is a request with its reply. Times count from the start of the history.
type lockEvent struct {
	verb       lockVerb
	fence      uint64
	call, back time.Duration
	until      time.Duration // of a grant: the earliest end of its lease
	lost       bool          // the reply says that the fence is not current
	repeated   bool          // an earlier attempt may have been executed
}

type lockState struct {
	newest uint64 // fence
	held   bool
	until  time.Duration
	item   uint64
}

// explain returns the states that e can lead to, or none if e is impossible in s.
func (s lockState) explain(e lockEvent) (next []any) {
	current, expired := s.held && s.newest == e.fence, e.back >= s.until
	allow := func(possible, held bool, item uint64) {
		if possible {
			next = append(next, lockState{s.newest, held, s.until, item})
		}
	}
	switch {
	case e.verb == grant:
		if e.fence > s.newest && (!s.held || expired) {
			next = append(next, lockState{e.fence, true, e.until, s.item})
		}
	case e.verb == read:
		allow(e.fence == s.item, s.held, s.item)
	case !current:
		allow(e.lost, s.held, s.item)
	case e.verb == release:
		allow(!e.lost || e.repeated || expired, false, s.item)
	case e.lost:
		allow(expired, false, s.item)
		allow(expired && e.repeated, false, e.fence)
	default:
		allow(true, true, e.fence)
	}
	return next
}

var lockModel = (&porcupine.NondeterministicModel{
	Init: func() []any { return []any{lockState{}} },
	Step: func(s, e, _ any) []any { return s.(lockState).explain(e.(lockEvent)) },
}).ToModel()

// checkLock checks the events of one lock, which are in the order of their replies.
func checkLock(events []lockEvent) error {
	var ops []porcupine.Operation
	for _, e := range events {
		ops = append(ops, porcupine.Operation{Input: e, Call: int64(e.call), Return: int64(e.back)})
	}
	result := porcupine.CheckOperationsTimeout(lockModel, ops, linear.CheckLimit)
	if result == porcupine.Ok {
		return nil
	}
	_, info := porcupine.CheckOperationsVerbose(lockModel, ops, linear.CheckLimit)
	explained := 0
	for _, some := range info.PartialLinearizations()[0] {
		explained = max(explained, len(some))
	}
	var text strings.Builder
	for _, e := range events[max(0, explained-15):min(len(events), explained+15)] {
		fmt.Fprintf(&text, "\n%v to %v: %s %d, until %v, lost %v, repeated %v", e.call, e.back, e.verb, e.fence, e.until, e.lost, e.repeated)
	}
	return fmt.Errorf("linearizable: %s; the model explains %d of %d lock events, up to about:%s", result, explained, len(events), &text)
}

func TestLockModelCatches(t *testing.T) {
	const long = time.Hour
	first, second := lockEvent{verb: grant, fence: 5, until: long}, lockEvent{verb: grant, fence: 9, until: long}
	short, released := lockEvent{verb: grant, fence: 5}, lockEvent{verb: release, fence: 5}
	written, seen := lockEvent{verb: write, fence: 5}, lockEvent{verb: read, fence: 5}
	stale, perhaps := lockEvent{verb: write, fence: 5, lost: true}, lockEvent{verb: write, fence: 5, lost: true, repeated: true}
	for _, c := range []struct {
		name   string
		legal  bool
		events []lockEvent
	}{
		{"two holders in turn", true, []lockEvent{first, written, released, stale, second, seen}},
		{"an expired lease", true, []lockEvent{short, second, stale}},
		{"a write whose reply was lost", true, []lockEvent{short, perhaps, seen}},
		{"a token out of order", false, []lockEvent{second, {verb: release, fence: 9}, first}},
		{"a token issued twice", false, []lockEvent{first, released, first}},
		{"a lease that ends early", false, []lockEvent{first, second}},
		{"a lost grant", false, []lockEvent{first, stale}},
		{"a lost grant at its release", false, []lockEvent{first, {verb: release, fence: 5, lost: true}}},
		{"a write with an old token", false, []lockEvent{short, second, written}},
		{"a refused write that took effect", false, []lockEvent{short, stale, seen}},
		{"a lost write", false, []lockEvent{first, written, {verb: read}}},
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
