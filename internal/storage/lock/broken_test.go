package lock

import (
	"slices"
	"strings"
	"testing"
)

// Ways to use or to build a Table that do one thing wrongly each. The exploration
// must find each of them out, by the invariant that it breaks.
var broken = []struct {
	name, invariant string
	with            func(*variant)
}{
	{"a lock is taken without a look at who waits", "L3", func(v *variant) {
		v.decide = func(t *Table, r *Request, now int64) Decision {
			if r.Op == Lock && t.free(r.Names) {
				return Decision{Effect: Effect{Kind: Grant, Names: r.Names, TTL: r.TTL, ID: r.ID}}
			}
			return t.Decide(r, now)
		}
	}},
	{"who needs one name passes who needs two", "L3", func(v *variant) {
		v.next = func(t *Table, now int64) (Decision, bool) {
			for _, w := range t.patience {
				if t.free(w.request.Names) && w.due > now {
					return Decision{Waiter: w, Effect: Effect{Kind: Grant, Names: w.request.Names, TTL: w.request.TTL, ID: w.request.ID}}, true
				}
			}
			return t.Next(now)
		}
	}},
	{"only the first of two names is looked at", "L1", func(v *variant) {
		v.decide = func(t *Table, r *Request, now int64) Decision {
			if r.Op == Lock && len(r.Names) > 1 && t.locks.all[r.Names[0]] == nil {
				return Decision{Effect: Effect{Kind: Grant, Names: r.Names, TTL: r.TTL, ID: r.ID}}
			}
			return t.Decide(r, now)
		}
	}},
	{"a holder that slept beyond its lease writes without a fence", "L1", func(v *variant) {
		v.decide = func(t *Table, r *Request, now int64) Decision {
			if r.Op == Fence {
				return Decision{}
			}
			return t.Decide(r, now)
		}
	}},
	{"any fence gives a lock back", "L4", func(v *variant) {
		v.decide = func(t *Table, r *Request, now int64) Decision {
			if l := t.locks.all[r.Names[0]]; r.Op == Unlock && l != nil && l.grant != nil {
				return Decision{Effect: Effect{Kind: Released, Names: r.Names, Number: l.grant.number}}
			}
			return t.Decide(r, now)
		}
	}},
	{"the clock is a millisecond fast", "L5", func(v *variant) {
		v.next = func(t *Table, now int64) (Decision, bool) { return t.Next(now + 1) }
	}},
	{"fences are counted by who holds", "L2", func(v *variant) {
		v.apply = func(t *Table, d *Decision, _ uint64, now int64) { t.Apply(d, uint64(len(t.locks.all)+1), now) }
	}},
	{"one name of two is given back", "L6", func(v *variant) {
		v.apply = func(t *Table, d *Decision, position uint64, now int64) {
			if g := t.held(slices.Concat(d.Effect.Names, []string{""})[0], d.Effect.Number); g != nil && d.Effect.Kind == Released {
				g.names = d.Effect.Names
			}
			t.Apply(d, position, now)
		}
	}},
	{"a waiter goes and tells nobody", "L7", func(v *variant) {
		v.leave = func(t *Table, w *Waiter) {
			if w.places == nil {
				return
			}
			for _, p := range w.places {
				p.line.waiting.Remove(p.at)
			}
			if w.ready != nil {
				t.ready.Remove(w.ready)
			}
			t.patience.remove(w)
			w.places = nil
		}
	}},
	{"a new lease is not logged", "L8", func(v *variant) {
		v.apply = func(t *Table, d *Decision, position uint64, now int64) {
			t.Apply(d, position, now)
			if d.Effect.Kind == Grant {
				t.Apply(&Decision{Effect: Effect{Kind: Renewed, Names: d.Effect.Names, Number: position, TTL: lease + 1}}, position, now)
			}
		}
	}},
	{"a repeated request is a new one", "L9", func(v *variant) {
		v.decide = func(t *Table, r *Request, now int64) Decision {
			again := *r
			again.ID = ""
			d := t.Decide(&again, now)
			d.Effect.ID = r.ID
			return d
		}
	}},
}

// free looks at the holders alone.
func (t *Table) free(names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return t.locks.all[name] != nil && t.locks.all[name].grant != nil })
}

var brokenMail = []struct {
	name, invariant string
	with            func(*variant)
}{
	{"a message is lent to two", "M1", func(v *variant) {
		v.decide = func(t *Table, r *Request, now int64) Decision {
			if m := t.message("box", 1); r.Op == Take && m != nil && m.token != 0 {
				return Decision{Number: 1, Effect: Effect{Kind: Taken, Names: r.Names, Number: 1, TTL: r.TTL}}
			}
			return t.Decide(r, now)
		}
	}},
	{"a message comes back behind the others", "M2", func(v *variant) {
		v.apply = func(t *Table, d *Decision, position uint64, now int64) {
			t.Apply(d, position, now)
			if d.Effect.Kind == Returned {
				b := t.boxes.all["box"]
				m := b.messages.get(d.Effect.Number)
				b.ready.remove(m)
				m.due = int64(position)
				b.ready.add(m)
			}
		}
	}},
	{"a message is never requeued", "M2", func(v *variant) {
		v.apply = func(t *Table, d *Decision, position uint64, now int64) {
			t.Apply(d, position, now)
			if d.Effect.Kind == Returned {
				b := t.boxes.all["box"]
				m := b.messages.get(d.Effect.Number)
				b.ready.remove(m)
				m.due = int64(m.number)
				b.ready.add(m)
			}
		}
	}},
	{"a message is lost with its lease", "M3", func(v *variant) {
		v.apply = func(t *Table, d *Decision, position uint64, now int64) {
			logged := *d
			if d.Effect.Kind == Returned {
				logged.Effect.Kind = Removed
			}
			t.Apply(&logged, position, now)
			d.Number, d.Token = logged.Number, logged.Token
		}
	}},
	{"any token acknowledges", "M4", func(v *variant) {
		v.decide = func(t *Table, r *Request, now int64) Decision {
			again := *r
			if m := t.message("box", r.Number); r.Op == Ack && m != nil {
				again.Token = m.token
			}
			return t.Decide(&again, now)
		}
	}},
	{"a message is taken without a look at who waits", "L3", func(v *variant) {
		v.decide = func(t *Table, r *Request, now int64) Decision {
			if b := t.boxes.all["box"]; r.Op == Receive && b != nil && len(b.ready) > 0 {
				return Decision{Number: b.ready[0].number, Effect: Effect{Kind: Removed, Names: r.Names, Number: b.ready[0].number}}
			}
			return t.Decide(r, now)
		}
	}},
}

func TestExploreCatches(t *testing.T) {
	for _, b := range broken {
		t.Run(b.name, func(t *testing.T) {
			v := sound
			b.with(&v)
			mustBreak(t, b.invariant, func() scene { return newLocks(v) }, lockMoves)
		})
	}
	for _, b := range brokenMail {
		t.Run(b.name, func(t *testing.T) {
			v := sound
			b.with(&v)
			mustBreak(t, b.invariant, func() scene { return newMailbox(v) }, mailMoves)
		})
	}
}

func mustBreak(t *testing.T, invariant string, start func() scene, moves move) {
	t.Helper()
	states, _, path, fault := explore(start, moves, 14)
	if !strings.HasPrefix(fault, invariant) {
		t.Fatalf("%d states and %q after %q, want %s broken", states, fault, path, invariant)
	}
	t.Logf("%s, after %q", fault, path)
}
