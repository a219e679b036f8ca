package store

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"

	"weensydb/internal/base/counter"
)

// groupKeys is how many keys a history is about. A flush touches all of them, so
// that a history cannot be checked in parts.
const groupKeys = 4

// A register is one key as the checker knows it. Every result tells an item's ID and
// CAS token, so that nothing has to be guessed.
type register struct {
	present bool
	value   string
	item    Item // without what is node-local
}

// A world is a state of all keys: what a sequential Table would hold.
type world struct {
	registers [groupKeys]register
	flushDue  int64
	now       int64 // time never goes back
}

// An action is a request as the checker sees it.
type action struct {
	Request
	key, key2  int
	value, old string
	evicting   bool
	maxItem    int
	parts      []*action // Transact
}

// An outcome is what of a Result the checker looks at.
type outcome struct {
	status          Status
	now             int64 // when the Table says that it happened
	after           int64 // the Table's clock once it had
	position        uint64
	item            Item
	valueLen        int
	value           string
	before          int64
	created, wonNow bool
	number          uint64
	id2             uint64
	failed          int       // Transact: which part, counted from 1
	parts           []outcome // if none has
}

func outcomeOf(t *Table, a *action, res *Result) outcome {
	o := outcomeOfPart(t, res, &res.Outcome)
	if a.Op != Transact {
		return o
	}
	if o.failed = a.Tx.Failed; o.status == OK {
		for i := range a.Tx.Outcomes {
			o.parts = append(o.parts, outcomeOfPart(t, res, &a.Tx.Outcomes[i]))
		}
	}
	return o
}

func outcomeOfPart(t *Table, res *Result, out *Outcome) outcome {
	return outcome{
		out.Status, res.Now, t.clock.now(), res.Position, local(out.Item), out.ValueLen, string(out.Value),
		out.Before, out.Created, out.WonNow, out.Number, out.ID2, 0, nil,
	}
}

// local removes from an item what is node-local and decides nothing.
func local(it Item) Item {
	it.LastAccess, it.Fetched = 0, false
	return it
}

// linearModel is a sequential Table, for porcupine. A step may be ambiguous: time
// may go on after an operation has read the clock, and in a cache any item may
// have been evicted.
var linearModel = (&porcupine.NondeterministicModel{
	Init: func() []interface{} { return []interface{}{world{}} },
	Step: func(state, input, output interface{}) []interface{} {
		var next []interface{}
		w, a, o := state.(world), input.(*action), output.(outcome)
		for _, now := range w.times(a, &o) {
			for evicted := range 1 << groupKeys {
				if evicted > 0 && !a.evicting || evicted > 3 && a.Op != Transact {
					break
				}
				if w, ok := w.at(now).without(a, evicted).execute(a, &o); ok {
					next = append(next, w)
				}
			}
		}
		return next
	},
	DescribeOperation: func(input, output interface{}) string {
		return input.(*action).String() + " -> " + output.(outcome).String()
	},
}).ToModel()

// times returns the instants at which an operation may have found different
// items alive: when it says, or while it was under way.
func (w world) times(a *action, o *outcome) []int64 {
	times := []int64{max(o.now, w.now)}
	ends := []int64{w.flushDue, w.registers[a.key].item.Expiry, w.registers[a.key2].item.Expiry}
	if a.Op == Transact {
		for _, c := range w.registers {
			ends = append(ends, c.item.Expiry)
		}
	}
	for _, at := range ends {
		if at > times[0] && at <= o.after {
			times = append(times, at)
		}
	}
	return times
}

// at buries what is dead at an instant.
func (w world) at(now int64) world {
	if w.flushDue != 0 && w.flushDue <= now {
		w = world{}
	}
	for i, c := range w.registers {
		if e := c.item.Expiry; e != Never && e <= now {
			w.registers[i] = register{}
		}
	}
	w.now = now
	return w
}

func (w world) without(a *action, evicted int) world {
	if a.Op == Transact {
		for i := range w.registers {
			if evicted>>i&1 != 0 {
				w.registers[i] = register{}
			}
		}
		return w
	}
	if evicted&1 != 0 {
		w.registers[a.key] = register{}
	}
	if evicted&2 != 0 {
		w.registers[a.key2] = register{}
	}
	return w
}

// execute returns the state after a, and whether it explains o.
func (w world) execute(a *action, o *outcome) (world, bool) {
	switch a.Op {
	case Flush:
		if a.Expiry > o.now {
			w.flushDue = a.Expiry
			return w, o.status == OK
		}
		return world{now: w.now}, o.status == OK
	case Exchange:
		return w.exchange(a, o)
	case Transact:
		return w.transact(a, o)
	}
	cur := w.registers[a.key]
	if o.status == NoMemory {
		if a.evicting && a.Op == Set {
			w.registers[a.key] = register{}
		}
		return w, o.item == cur.item
	}
	next, want := cur.decide(a)
	if want.status != o.status || want.created != o.created || want.wonNow != o.wonNow || want.number != o.number || o.before != cur.item.Expiry {
		return w, false
	}
	shown := cur
	if want.wrote && next.present {
		if !want.same && !next.stamp(a, o, &w) {
			return w, false
		}
		shown = next
	}
	if a.Op == Get && o.value != shown.value && !a.NoValue {
		return w, false
	}
	if want.wrote {
		w.registers[a.key] = next
	}
	return w, o.item == shown.item && o.valueLen == len(shown.value)
}

// stamp gives a register that was written the token and, if it is new, the ID that
// the outcome shows, and reports whether they are possible.
func (c *register) stamp(a *action, o *outcome, w *world) bool {
	c.item.CAS = o.position
	if a.HasNewCAS {
		c.item.CAS = a.NewCAS
	}
	if c.item.ID != 0 {
		return true
	}
	c.item.ID = o.item.ID
	for _, other := range w.registers {
		if other.present && other.item.ID == o.item.ID {
			return false
		}
	}
	return o.item.ID != 0
}

// A ruling is what an operation on one key comes to.
type ruling struct {
	status          Status
	wrote           bool
	same            bool // the item keeps its token
	created, wonNow bool
	number          uint64
}

// decide is what request.go says of each operation on one key.
func (c register) decide(a *action) (register, ruling) {
	fresh := register{present: true, value: a.value, item: Item{Flags: a.Flags, Expiry: a.Expiry, ID: c.item.ID}}
	vivified := register{present: true, item: Item{Expiry: a.VivifyExpiry}}
	wrote := ruling{wrote: true}
	switch {
	case a.Op == Get && c.present:
		return c.get(a)
	case a.Op == Add && c.present:
		return c, ruling{status: NotStored}
	case a.Op == Add, a.Op == Set && !a.HasCompare:
		return fresh, wrote
	case c.present:
		return c.change(a, fresh)
	case a.Op == Replace && !a.HasCompare:
		return c, ruling{status: NotStored}
	case a.Op == Get && a.Vivify:
		vivified.item.Won = true
		return vivified, ruling{wrote: true, created: true, wonNow: true}
	case (a.Op == Append || a.Op == Prepend) && a.Vivify:
		vivified.value, vivified.item.Flags = a.value, a.Flags
		return vivified, wrote
	case a.Op == Append || a.Op == Prepend:
		return c, ruling{status: NotStored}
	case (a.Op == Incr || a.Op == Decr) && a.Vivify:
		vivified.value = strconv.FormatUint(a.Initial, 10)
		return vivified, ruling{wrote: true, created: true, number: a.Initial}
	}
	return c, ruling{status: NotFound}
}

// change is decide for what needs a present item.
func (c register) change(a *action, fresh register) (register, ruling) {
	wrote := ruling{wrote: true}
	differs := a.HasCompare && a.Compare != c.item.CAS
	switch a.Op {
	case Set, Replace:
		switch {
		case differs && a.Stale && a.Compare != 0 && a.Compare < c.item.CAS:
			fresh.item.Expiry, fresh.item.Stale, fresh.item.Won = c.item.Expiry, true, c.item.Won
		case differs || a.HasCompare && a.Compare == 0:
			return c, ruling{status: Exists}
		}
		return fresh, wrote
	case CompareSet:
		if c.value != a.old {
			return c, ruling{status: Exists}
		}
		return fresh, wrote
	case Append, Prepend:
		switch {
		case differs && a.Compare != 0:
			return c, ruling{status: Exists}
		case a.value == "" && a.HasNewCAS && a.NewCAS == c.item.CAS:
			return c, ruling{} // nothing changes
		case len(a.Key)+len(c.value)+len(a.value) > a.maxItem:
			return c, ruling{status: NotStored}
		case a.Op == Append:
			fresh.value = c.value + a.value
		default:
			fresh.value = a.value + c.value
		}
		fresh.item.Flags, fresh.item.Expiry = c.item.Flags, c.item.Expiry
		return fresh, wrote
	case Touch:
		c.item.Expiry = a.Expiry
		return c, ruling{wrote: true, same: true}
	case Delete:
		if differs {
			return c, ruling{status: Exists}
		}
		return c.remove(a), wrote
	}
	return c.count(a, differs)
}

func (c register) get(a *action) (register, ruling) {
	r := ruling{same: true}
	deadline := c.item.Expiry
	if a.Touch {
		c.item.Expiry, r.wrote = a.Expiry, true
		if a.TouchFirst {
			deadline = a.Expiry
		}
	}
	soon := a.Recache && deadline != Never && deadline < a.RecacheAt
	if !c.item.Won && (a.MayWin && c.item.Stale || soon) {
		r.wonNow, r.wrote = true, true
		c.item.Won = len(c.value) > 0 || c.item.Flags != 0 || c.item.Stale
	}
	return c, r
}

func (c register) remove(a *action) register {
	if !a.Stale && !a.DropValue {
		return register{}
	}
	if a.DropValue {
		c.value, c.item = "", Item{ID: c.item.ID, Flags: a.Flags}
	}
	if a.Stale {
		c.item.Stale, c.item.Won = true, false
	}
	if a.Touch {
		c.item.Expiry = a.Expiry
	}
	return c
}

func (c register) count(a *action, differs bool) (register, ruling) {
	if differs && a.Compare != 0 && c.value != "" {
		return c, ruling{status: Exists}
	}
	number, _, _ := strings.Cut(c.value, " ")
	n, err := strconv.ParseUint(number, 10, 64)
	if err != nil || len(c.value) > counter.MaxLen {
		return c, ruling{status: NonNumeric}
	}
	if a.Op == Incr {
		n += a.Delta
	} else {
		n -= min(n, a.Delta)
	}
	c.value = fmt.Sprintf("%-*d", len(c.value), n)
	if a.Touch {
		c.item.Expiry = a.Expiry
	}
	return c, ruling{wrote: true, number: n}
}

func (w world) exchange(a *action, o *outcome) (world, bool) {
	one, two := w.registers[a.key], w.registers[a.key2]
	switch {
	case o.status == NoMemory:
		return w, true
	case !one.present || !two.present:
		return w, o.status == NotFound
	case o.status != OK || o.id2 != two.item.ID:
		return w, false
	case a.key == a.key2:
		return w, o.item == one.item
	}
	x, y := two, one
	x.item.ID, x.item.Expiry, x.item.CAS = one.item.ID, one.item.Expiry, o.position
	y.item.ID, y.item.Expiry, y.item.CAS = two.item.ID, two.item.Expiry, o.position
	w.registers[a.key], w.registers[a.key2] = x, y
	return w, o.item == x.item
}

// transact executes the parts one after the other. If one fails, none has happened.
func (w world) transact(a *action, o *outcome) (world, bool) {
	if o.status == NoMemory {
		return w, true
	}
	next, ok := w, true
	for i, part := range a.parts {
		next = next.at(w.now)
		if o.failed == 0 {
			if next, ok = next.execute(part, &o.parts[i]); !ok {
				return w, false
			}
			continue
		}
		var status Status
		next, status = next.foresee(part)
		if status != OK && (status != NotFound || part.Op != Get) {
			return w, i+1 == o.failed && status == o.status
		}
	}
	return next, o.failed == 0
}

// foresee executes a without an outcome that tells IDs and CAS tokens.
func (w world) foresee(a *action) (world, Status) {
	next, r := w.registers[a.key].decide(a)
	if a.Op == Exchange {
		one, two := w.registers[a.key], w.registers[a.key2]
		if !one.present || !two.present {
			return w, NotFound
		}
		if a.key == a.key2 {
			return w, OK
		}
		w.registers[a.key2] = register{true, one.value, Item{Expiry: two.item.Expiry, Flags: one.item.Flags, Stale: one.item.Stale, Won: one.item.Won, CAS: newCAS}}
		next, r = register{true, two.value, Item{Expiry: one.item.Expiry, Flags: two.item.Flags, Stale: two.item.Stale, Won: two.item.Won, CAS: newCAS}}, ruling{}
	} else if !r.wrote {
		return w, r.status
	} else if !r.same && next.present {
		if next.item.CAS = newCAS; a.HasNewCAS {
			next.item.CAS = a.NewCAS
		}
	}
	w.registers[a.key] = next
	return w, r.status
}

var opNames = [...]string{
	"get", "peek", "set", "add", "replace", "append", "prepend", "compareset", "delete", "incr", "decr", "touch", "exchange", "flush", "transact",
}

func (a *action) String() string {
	if a.Op == Transact {
		return fmt.Sprintf("transact %v", a.parts)
	}
	r := a.Request
	s := fmt.Sprintf("%s %d", opNames[a.Op], a.key)
	show := func(when bool, name string, v interface{}) {
		if when {
			s += fmt.Sprintf(" %s=%v", name, v)
		}
	}
	show(a.Op == Exchange, "with", a.key2)
	show(a.value != "", "value", shorten(a.value))
	show(a.Op == CompareSet, "old", shorten(a.old))
	show(r.HasCompare, "compare", r.Compare)
	show(r.Delta != 0, "delta", r.Delta)
	show(r.Expiry != 0, "expiry", r.Expiry)
	show(r.Vivify, "vivify", r.VivifyExpiry)
	show(r.Stale, "stale", true)
	show(r.DropValue, "drop", true)
	show(r.Touch, "touch", true)
	return s
}

func (o outcome) String() string {
	if o.parts != nil || o.failed > 0 {
		return fmt.Sprintf("status %d, part %d failed, at %d..%d, position %d, %v", o.status, o.failed, o.now, o.after, o.position, o.parts)
	}
	return fmt.Sprintf("status %d at %d..%d, position %d, %q of %d, %+v, was to expire at %d, created %v, won %v, number %d, other ID %d",
		o.status, o.now, o.after, o.position, shorten(o.value), o.valueLen, o.item, o.before, o.created, o.wonNow, o.number, o.id2)
}

func shorten(s string) string {
	if len(s) <= 30 {
		return s
	}
	return fmt.Sprintf("%s... (%d)", s[:20], len(s))
}
