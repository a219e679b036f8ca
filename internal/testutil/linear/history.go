package linear

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/anishathalye/porcupine"

	"weensydb/internal/testutil"
)

// CheckLimit is how long the checker may search one group's history. It takes
// milliseconds: a history that is so large that it takes longer is a defect.
const CheckLimit = testutil.Timeout

// never is the return time of a request that may still take effect at any time.
const never = math.MaxInt64

// A History records what clients saw of a server and of its successors, from a
// moment at which nobody else was connected and all that it held was known.
type History struct {
	// Sharded lets keys share an ID, and orders the numbers of transactions only if they share a key.
	Sharded bool

	initial []Group // of each group
	clock   atomic.Int64

	mu      sync.Mutex
	entries []porcupine.Operation // guarded by mu
	clients int                   // IDs given out; guarded by mu
}

// NewHistory begins a history of the groups 0, 1, ... with what each holds.
func NewHistory(initial []Group) *History {
	return &History{initial: initial}
}

// Now advances the history's logical clock and returns its time. With a coarse clock, such as that of Windows,
// consecutive requests would seem concurrent, and the search for an order would take too long.
func (h *History) Now() int64 { return h.clock.Add(1) }

// NewClient gives out an ID. A client that has lost a reply goes on under a new one.
func (h *History) NewClient() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.clients++
	return h.clients
}

// Add records a request that was sent at the time call and has just been executed. For
// one with NoReply, a later reply must have shown that, and the answer is Unknown.
func (h *History) Add(client int, op Op, call int64, got Answer) {
	h.add(client, op, call, got, h.Now())
}

// AddLost records a request that was sent at the time call and whose reply was lost. It
// may take effect at any later time, or not at all.
func (h *History) AddLost(client int, op Op, call int64) {
	h.add(client, op, call, Answer{Unknown: true}, never)
}

// AddAt records a request by another clock. One with an Unknown answer was abandoned by the server:
// it is ordered before every request that begins after the time back, or has no effect.
func (h *History) AddAt(client int, op Op, call, back int64, got Answer) {
	got.crashed = got.Unknown
	h.add(client, op, call, got, back)
}

// AddQuiet records by another clock a request without a reply, which was executed between the times call and back.
func (h *History) AddQuiet(client int, op Op, call, back int64) {
	h.add(client, op, call, Answer{Unknown: true}, back)
}

func (h *History) add(client int, op Op, call int64, got Answer, back int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.entries = append(h.entries, porcupine.Operation{ClientId: client, Input: op, Call: call, Output: got, Return: back})
}

// Crashed records that the server has ended: each lost request has taken effect by now
// or never will. It returns their number.
func (h *History) Crashed() (lost int) { return h.crashedAt(h.Now()) }

func (h *History) crashedAt(now int64) (lost int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range h.entries {
		if e := &h.entries[i]; e.Return == never {
			e.Return, e.Output = now, Answer{Unknown: true, crashed: true}
			lost++
		}
	}
	return lost
}

// Len returns the number of requests recorded.
func (h *History) Len() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.entries)
}

// At returns the request that was recorded after i others.
func (h *History) At(i int) (Op, Answer) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.entries[i].Input.(Op), h.entries[i].Output.(Answer)
}

// Check judges the history, after all clients have ended. The error has a *Violation if
// the model does not explain it.
func (h *History) Check() error {
	err := errors.Join(h.checkOrder(), checkNumbers(h.entries, h.Sharded))
	if h.Sharded {
		return err
	}
	return errors.Join(err, checkIDs(h.entries))
}

// checkIDs wants no ID to belong to two keys.
func checkIDs(entries []porcupine.Operation) error {
	owners := map[uint64]string{}
	own := func(id uint64, name string) error {
		if owner := owners[id]; id != 0 && owner != "" && owner != name {
			return fmt.Errorf("ID %d belongs to both %s and %s", id, owner, name)
		}
		owners[id] = name
		return nil
	}
	for _, e := range entries {
		for op, got := range e.Input.(Op).Replies(e.Output.(Answer)) {
			if err := errors.Join(own(got.ID, op.KeyName()), own(got.OtherID, KeyName(op.Group, op.Other))); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkOrder searches for a linearization of each group.
func (h *History) checkOrder() error {
	var flushes []int // entries: those of which nobody knows whether they happened
	for i, e := range h.entries {
		if e.Input.(Op).Verb == Flush && e.Output.(Answer).crashed {
			flushes = append(flushes, i)
		}
	}
	if err := h.checkGroups(h.entries); err != nil || len(flushes) == 0 {
		return err
	}
	if len(flushes) > 8 {
		return fmt.Errorf("%d flushes with unknown outcome: the history is too long", len(flushes))
	}
	// Each has happened to all groups or to none.
	for happened := range uint(1) << len(flushes) {
		if h.checkGroups(h.suppose(flushes, happened)) == nil {
			return nil
		}
	}
	return fmt.Errorf("%d flushes cut off by a crash have happened to some groups of keys and not to others", len(flushes))
}

// suppose is the history if of the flushes those with a bit in happened did
// happen, and no others.
func (h *History) suppose(flushes []int, happened uint) []porcupine.Operation {
	entries := slices.Clone(h.entries)
	for i, at := range slices.Backward(flushes) {
		if happened>>i&1 == 1 {
			entries[at].Output = Answer{}
		} else {
			entries = slices.Delete(entries, at, at+1)
		}
	}
	return entries
}

// ofGroup is the part of the entries that concerns a group.
func ofGroup(entries []porcupine.Operation, group int) (some []porcupine.Operation) {
	for _, e := range entries {
		if op := e.Input.(Op); op.Group == group || op.Verb == Flush {
			some = append(some, e)
		}
	}
	return some
}

func (h *History) checkGroups(entries []porcupine.Operation) error {
	for group, initial := range h.initial {
		v := &Violation{initial: initial, entries: ofGroup(entries, group)}
		if v.result = porcupine.CheckOperationsTimeout(initial.model(), v.entries, CheckLimit); v.result != porcupine.Ok {
			return v
		}
	}
	return nil
}

// A Violation is a group's history that the model does not explain, or not
// within the time given.
type Violation struct {
	result  porcupine.CheckResult
	initial Group
	entries []porcupine.Operation
}

// Undecided reports whether the checker ran out of time instead of finding a violation.
func (v *Violation) Undecided() bool { return v.result != porcupine.Illegal }

// Error tells how far the model can explain the history, and what it then cannot.
func (v *Violation) Error() string {
	model := v.initial.model()
	_, info := porcupine.CheckOperationsVerbose(model, v.entries, CheckLimit)
	var explained []porcupine.Operation
	for _, some := range info.PartialLinearizationsOperations()[0] {
		if len(some) > len(explained) {
			explained = some
		}
	}
	var text strings.Builder
	fmt.Fprintf(&text, "linearizable: %s; of %d requests %d can be explained, at last these:\n", v.result, len(v.entries), len(explained))
	write := func(op porcupine.Operation) {
		fmt.Fprintf(&text, "%12d %12d client %-3d %s\n", op.Call, op.Return, op.ClientId, model.DescribeOperation(op.Input, op.Output))
	}
	type identity struct {
		client int
		call   int64
		op     Op // the requests of a pipeline have the same call
	}
	identityOf := func(op porcupine.Operation) identity { return identity{op.ClientId, op.Call, op.Input.(Op)} }
	seen := map[identity]bool{}
	state := model.Init()
	for i, op := range explained {
		seen[identityOf(op)] = true
		if i >= len(explained)-30 {
			write(op)
		}
		_, state = model.Step(state, op.Input, op.Output)
	}
	fmt.Fprintf(&text, "now %+v, and these have no place:\n", state)
	rest := slices.DeleteFunc(slices.Clone(v.entries), func(op porcupine.Operation) bool { return seen[identityOf(op)] })
	slices.SortFunc(rest, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	for _, op := range rest[:min(len(rest), 30)] {
		write(op)
	}
	return text.String()
}
