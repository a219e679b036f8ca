package crash_test

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"weensydb/internal/testutil/linear"
)

// The sequential specification of locks: two of them, and an item that their holders
// write. It knows of no queue, for who may not have a lock is only told that it is
// busy, and of no clock: see expiries.

// A lockVerb is what a request about locks does.
type lockVerb int

const (
	doLock lockVerb = iota
	doRenew
	doUnlock
	doWrite  // the item
	doRead   // the item
	doExpire // no request: the lease is over
)

func (v lockVerb) String() string {
	return [...]string{"lock", "renew", "unlock", "write", "read", "expire"}[v]
}

// A lockRequest is all that a client does to have one thing done: it repeats what has
// an ID, or does no harm twice, until there is a reply.
type lockRequest struct {
	verb     lockVerb
	names    int    // a bit for each lock; all but doLock name one, or none
	fence    uint64 // 0 of doWrite: it has no fence
	value    int
	repeated bool // the server died before the reply: the first try may have happened
}

// A lockReply is what came of it.
type lockReply struct {
	unknown bool   // of doWrite: the server died
	refused bool   // BUSY, LOST, STALE
	fence   uint64 // of a grant
	value   int
	until   int64 // how long the client may count on its lease, on the history's clock
}

// A lockState is who holds the two locks, by fence, 0 being nobody.
type lockState struct {
	holders [2]uint64
	newest  uint64 // fence
	value   int
}

// holds reports whether fence is that of the first of names.
func (s lockState) holds(names int, fence uint64) bool { return s.holders[names>>1&1] == fence }

// without is the state once a grant is over, with all its names.
func (s lockState) without(fence uint64) lockState {
	for i, holder := range s.holders {
		if holder == fence {
			s.holders[i] = 0
		}
	}
	return s
}

// explain is the states that r with its reply can lead to: none if that cannot be.
func (s lockState) explain(r lockRequest, got lockReply) []any {
	may := func(holds bool, next lockState) []any {
		if !holds {
			return nil
		}
		return []any{next}
	}
	switch r.verb {
	case doLock:
		if got.refused {
			return []any{s}
		}
		for i := range s.holders {
			if r.names>>i&1 == 0 {
				continue
			}
			if s.holders[i] != 0 || got.fence <= s.newest {
				return nil
			}
			s.holders[i] = got.fence
		}
		s.newest = got.fence
		return []any{s}
	case doRenew:
		return may(s.holds(r.names, r.fence) != got.refused, s)
	case doUnlock:
		return may(r.repeated && got.refused || s.holds(r.names, r.fence) != got.refused, s.without(r.fence))
	case doExpire:
		return []any{s.without(r.fence)}
	case doRead:
		return may(s.value == got.value, s)
	}
	held := r.fence == 0 || s.holds(r.names, r.fence)
	next := s
	next.value = r.value
	switch {
	case got.unknown && held:
		return []any{s, next}
	case got.unknown, got.refused && !held:
		return []any{s}
	}
	return may(held && !got.refused, next)
}

var lockModel = (&porcupine.NondeterministicModel{
	Init: func() []any { return []any{lockState{}} },
	Step: func(s, input, output any) []any {
		return s.(lockState).explain(input.(lockRequest), output.(lockReply))
	},
	DescribeOperation: func(input, output any) string {
		return fmt.Sprintf("%+v -> %+v", input, output)
	},
}).ToModel()

// expiries are what time may have done: each lease that was not given back ends at some
// moment after its client has ceased to count on it, or not within the history.
func expiries(entries []porcupine.Operation) (over []porcupine.Operation) {
	until, end := map[uint64]int64{}, int64(0)
	for _, e := range entries {
		r, got := e.Input.(lockRequest), e.Output.(lockReply)
		end = max(end, e.Return)
		switch {
		case got.refused:
		case r.verb == doLock:
			until[got.fence] = max(until[got.fence], got.until)
		case r.verb == doRenew:
			until[r.fence] = max(until[r.fence], got.until)
		case r.verb == doUnlock:
			until[r.fence] = math.MaxInt64
		}
	}
	for fence, at := range until {
		if at < end {
			over = append(over, porcupine.Operation{Input: lockRequest{verb: doExpire, fence: fence}, Call: at, Output: lockReply{}, Return: end})
		}
	}
	return over
}

// checkLocks returns an error unless the model explains the history.
func checkLocks(entries []porcupine.Operation) error {
	all := append(slices.Clone(entries), expiries(entries)...)
	result := porcupine.CheckOperationsTimeout(lockModel, all, linear.CheckLimit)
	if result == porcupine.Ok {
		return nil
	}
	slices.SortFunc(all, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	text := ""
	for _, op := range all[max(0, len(all)-200):] {
		text += fmt.Sprintf("%9d %9d client %-3d %s\n", op.Call/1000, op.Return/1000, op.ClientId, lockModel.DescribeOperation(op.Input, op.Output))
	}
	return fmt.Errorf("%w: %s; the last of %d requests:\n%s", errLocks, result, len(all), text)
}

// TestLockModel holds the model against histories made by hand, of requests that follow
// one another, one a millisecond.
func TestLockModel(t *testing.T) {
	const a, b, both = 1, 2, 3
	const long = int64(time.Hour)
	type turn struct {
		lockRequest
		lockReply
	}
	locked := func(names int, fence uint64, until int64) turn {
		return turn{lockRequest{verb: doLock, names: names}, lockReply{fence: fence, until: until}}
	}
	fenced := func(name int, fence uint64, value int, refused bool) turn {
		return turn{lockRequest{verb: doWrite, names: name, fence: fence, value: value}, lockReply{refused: refused}}
	}
	pause := turn{}
	unlocked := turn{lockRequest{verb: doUnlock, names: a, fence: 1}, lockReply{}}
	soon := int64(1500 * time.Microsecond)
	for _, test := range []struct {
		name  string
		legal bool
		turns []turn
	}{
		{"one after the other", true, []turn{locked(a, 1, long), unlocked, locked(a, 3, long)}},
		{"two holders", false, []turn{locked(a, 1, long), locked(a, 3, long)}},
		{"two holders of one name of two", false, []turn{locked(b, 1, long), locked(both, 3, long)}},
		{"unlocked with all names", true, []turn{locked(both, 1, long), unlocked, locked(b, 3, long)}},
		{"a fence that is not larger", false, []turn{locked(a, 1, long), unlocked, locked(a, 1, long)}},
		{"a lease that is over", true, []turn{locked(a, 1, soon), pause, locked(a, 3, long)}},
		{"a lease that ends early", false, []turn{locked(a, 1, soon), locked(a, 3, long)}},
		{"a lease that was renewed ends early", false, []turn{
			locked(a, 1, soon), {lockRequest{verb: doRenew, names: a, fence: 1}, lockReply{until: 10 * soon}}, pause, locked(a, 3, long),
		}},
		{"a grant that a crash took back", false, []turn{
			locked(a, 1, long), {lockRequest{verb: doRenew, names: a, fence: 1, repeated: true}, lockReply{refused: true}},
		}},
		{"a fenced write", true, []turn{locked(a, 1, long), fenced(a, 1, 5, false), {lockRequest{verb: doRead}, lockReply{value: 5}}}},
		{"a write with an old fence", false, []turn{locked(a, 1, long), unlocked, fenced(a, 1, 5, false)}},
		{"a write with an old fence, refused", true, []turn{locked(a, 1, long), unlocked, fenced(a, 1, 5, true)}},
		{"the holder is refused", false, []turn{locked(a, 1, long), fenced(a, 1, 5, true)}},
		{"a write without a fence", true, []turn{locked(a, 1, long), fenced(a, 0, 5, false)}},
	} {
		var entries []porcupine.Operation
		for i, turn := range test.turns {
			if turn == pause {
				continue
			}
			at := int64(i) * int64(time.Millisecond)
			entries = append(entries, porcupine.Operation{Input: turn.lockRequest, Output: turn.lockReply, Call: at, Return: at + 1000})
		}
		if err := checkLocks(entries); (err == nil) != test.legal {
			t.Errorf("%s: legal: %v, but the checker says %v", test.name, test.legal, err)
		}
	}
}
