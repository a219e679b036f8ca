package linear

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"
)

// The sequential specification that the histories are checked against: what
// one group of keys holds, and what each request does to it.
//
// Every request is deterministic given the state, except for two numbers that
// the server chooses: an item's ID and its CAS token. These are opaque; the
// model learns each from the first reply that shows it.

// GroupSize bounds the keys that exch may join, since the checker must search
// the interleavings of a whole group.
const GroupSize = 4

// A modelItem is what one key holds. Its ID and token outlive it, as the floors of the next.
type modelItem struct {
	exists bool
	value  string
	flags  uint32
	ttl    int64 // seconds; 0 never.
	stale  bool
	won    bool
	token  opaque
	id     opaque
}

// put replaces what the key holds.
func (it modelItem) put(value string, flags uint32, ttl int64, newToken uint64) modelItem {
	next := modelItem{exists: true, value: value, flags: flags, token: it.token, id: it.id}
	if !it.exists {
		next.id = it.id.fresh()
	}
	return next.retoken(newToken).live(ttl)
}

// live gives the item ttl seconds, which may be none.
func (it modelItem) live(ttl int64) modelItem {
	it.ttl = ttl
	if ttl < 0 {
		return it.gone()
	}
	return it
}

func (it modelItem) gone() modelItem { return modelItem{token: it.token.fresh(), id: it.id.fresh()} }

func (it modelItem) retoken(newToken uint64) modelItem {
	it.token = it.token.fresh()
	if newToken != 0 {
		it.token = opaque{known: true, value: newToken, floor: it.token.floor}
	}
	return it
}

// A Group is what the keys of one group hold. The zero value has no items.
type Group [GroupSize]modelItem

// Restore sets a key to the item that two successful Gets have shown, one in the Meta
// dialect and one in the Weensy dialect.
func (s *Group) Restore(key int, meta, weensy Answer) {
	s[key] = modelItem{
		exists: true, value: *meta.Value, flags: *meta.Flags, ttl: *meta.TTL,
		id: opaque{known: true, value: weensy.ID}, token: opaque{known: true, value: meta.Token},
	}
}

// SetFloors requires new IDs and CAS tokens to be larger than id and token.
func (s *Group) SetFloors(id, token uint64) {
	for key := range s {
		s[key].id.floor, s[key].token.floor = id, token
	}
}

// step applies op to s: the state after it, what the reply must be, and the
// items (of op.key and op.other) whose token and ID that reply may show.
func (s Group) step(op Op) (next Group, want Status, shown [2]modelItem, marks string) {
	it := s[op.Key]
	next = s
	switch op.Verb {
	case Get:
		next[op.Key], shown[0], want, marks = it.get(op)
	case Store:
		next[op.Key], want = it.store(op)
		shown[0] = next[op.Key]
	case Remove:
		next[op.Key], want = it.remove(op)
		shown[0] = it
	case Count:
		next[op.Key], shown[0], want = it.count(op)
	case Touch:
		want = NotFound
		if it.exists {
			next[op.Key], want = it.live(op.TTL), Done
		}
	case Exch:
		want = NotFound
		if other := s[op.Other]; it.exists && other.exists {
			want = Done
			if op.Key != op.Other {
				next[op.Key], next[op.Other] = it.swapped(other), other.swapped(it)
			}
			shown = [2]modelItem{next[op.Key], next[op.Other]}
		}
	case SwapValue:
		switch {
		case !it.exists:
			want = NotFound
		case it.value != op.Old:
			want = Exists
		default:
			next[op.Key] = it.put(op.Value, 0, 0, 0)
			shown[0] = next[op.Key]
		}
	case Flush:
		for i := range next {
			next[i] = next[i].gone()
		}
	}
	return next, want, shown, marks
}

// swapped is the item after an exchange with other: the values, with their flags
// and marks, change places, ID and expiry stay with the key.
func (it modelItem) swapped(other modelItem) modelItem {
	it.value, it.flags, it.stale, it.won = other.value, other.flags, other.stale, other.won
	return it.retoken(0)
}

func (it modelItem) get(op Op) (next, shown modelItem, want Status, marks string) {
	created := !it.exists
	win := created
	if created {
		if op.Create == 0 {
			return it, it, NotFound, ""
		}
		it = it.put("", 0, op.Create, op.NewToken)
	} else if op.Touch {
		it.ttl = op.TTL
	}
	if op.Recache > 0 && !it.won && it.ttl != 0 && it.ttl < op.Recache {
		win = true
	}
	if it.won {
		marks += "Z"
	}
	if it.stale {
		marks += "X"
		win = win || !it.won
	}
	shown = it
	if win && op.Dialect == Meta { // others are not told, so they win nothing
		marks += "W"
		// Only a placeholder is an empty value with that mark alone, so every reader of another one wins.
		it.won = created || it.value != "" || it.flags != 0 || it.stale
	}
	if op.Touch && op.TTL < 0 {
		return it.gone(), shown, Done, marks
	}
	return it, shown, Done, marks
}

func (it modelItem) store(op Op) (modelItem, Status) {
	if !it.exists {
		switch {
		case op.Token != 0 && (op.Mode == ModeSet || op.Mode == ModeReplace):
			return it, NotFound
		case op.Mode == ModeReplace, (op.Mode == ModeAppend || op.Mode == ModePrepend) && op.Create == 0:
			return it, NotStored
		case op.Mode == ModeAppend || op.Mode == ModePrepend:
			return it.put(op.Value, op.Flags, op.Create, op.NewToken), Done
		}
		return it.put(op.Value, op.Flags, op.TTL, op.NewToken), Done
	}
	order := 0
	if op.Token != 0 {
		order = it.token.compare(op.Token)
	}
	switch {
	case op.Mode == ModeAdd:
		return it, NotStored
	case order < 0 && op.Stale && (op.Mode == ModeSet || op.Mode == ModeReplace):
		next := it.put(op.Value, op.Flags, it.ttl, op.NewToken)
		next.stale, next.won = true, it.won
		return next, Done
	case order != 0:
		return it, Exists
	case op.Mode == ModeAppend:
		return it.put(it.value+op.Value, it.flags, it.ttl, op.NewToken), Done
	case op.Mode == ModePrepend:
		return it.put(op.Value+it.value, it.flags, it.ttl, op.NewToken), Done
	}
	return it.put(op.Value, op.Flags, op.TTL, op.NewToken), Done
}

func (it modelItem) remove(op Op) (modelItem, Status) {
	switch {
	case !it.exists:
		return it, NotFound
	case op.Token != 0 && it.token.compare(op.Token) != 0:
		return it, Exists
	case !op.Drop && !op.Stale:
		return it.gone(), Done
	}
	if op.Drop {
		it.value, it.flags, it.ttl, it.stale, it.won = "", 0, op.TTL, false, false
	}
	if op.Stale {
		if op.Touch {
			it.ttl = op.TTL
		}
		it.stale, it.won = true, false
	}
	return it.retoken(op.NewToken), Done
}

// count adds to or subtracts from a decimal number. What the reply shows is
// the bare number, what is stored keeps the old length.
func (it modelItem) count(op Op) (next, shown modelItem, want Status) {
	if !it.exists {
		if op.Create == 0 {
			return it, it, NotFound
		}
		it = it.put(strconv.FormatUint(op.Initial, 10), 0, op.Create, op.NewToken)
		return it, it, Done
	}
	if it.value != "" && op.Token != 0 && it.token.compare(op.Token) != 0 {
		return it, it, Exists // nothing is no number, whatever its token
	}
	n, err := strconv.ParseUint(strings.TrimRight(it.value, " "), 10, 64)
	switch {
	case err != nil:
		return it, it, NotNumber
	case !op.Down:
		n += op.Delta
	case n < op.Delta:
		n = 0
	default:
		n -= op.Delta
	}
	length := len(it.value)
	it = it.retoken(op.NewToken)
	it.value = strconv.FormatUint(n, 10)
	shown = it
	it.value = fmt.Sprintf("%-*s", length, it.value)
	return it, shown, Done
}

// explain reports whether got is what op gives in s, and the state after it,
// with what it taught.
func (s Group) explain(op Op, got Answer) (bool, Group) {
	if op.Verb == Transact {
		return s.explainTransaction(*op.Parts, got)
	}
	next, want, shown, marks := s.step(op)
	if got.Unknown {
		return true, next
	}
	if got.Status != want || got.Marks != nil && *got.Marks != marks {
		return false, s
	}
	it := shown[0]
	if got.Value != nil && *got.Value != it.value ||
		got.Flags != nil && *got.Flags != it.flags ||
		got.TTL != nil && *got.TTL != it.ttl {
		return false, s
	}
	ok := next.learn(op.Key, it, got.Token, got.ID) &&
		next.learn(op.Other, shown[1], 0, got.OtherID)
	return ok, next
}

// learn checks the token and the ID that a reply showed for item it, and keeps
// them if the key still holds that item.
func (s *Group) learn(key int, it modelItem, token, id uint64) bool {
	if token != 0 {
		known, ok := it.token.learn(token)
		if !ok {
			return false
		}
		s[key].token = s[key].token.taught(it.token, known)
	}
	if id != 0 {
		known, ok := it.id.learn(id)
		if !ok {
			return false
		}
		s[key].id = s[key].id.taught(it.id, known)
	}
	return true
}

// model is the specification of a group that holds s at first.
func (s Group) model() porcupine.Model {
	m := porcupine.NondeterministicModel{
		Init: func() []any { return []any{s} },
		Step: func(state, input, output any) []any {
			got := output.(Answer)
			switch ok, next := state.(Group).explain(input.(Op), got); {
			case !ok:
				return nil
			case got.crashed:
				return []any{state, next}
			default:
				return []any{next}
			}
		},
		DescribeOperation: func(input, output any) string { return fmt.Sprintf("%v -> %v", input, output) },
	}
	return m.ToModel()
}
