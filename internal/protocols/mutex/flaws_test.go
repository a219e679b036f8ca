package mutex

import (
	"encoding/json"
	"slices"
	"time"

	"weensydb/machine"
)

// A Flaw is a mistake that people make. It is around a sound core, and changes what the
// core knows before or after a step, so that the code has no trace of it.
type Flaw[C any] struct {
	Name string
	Step func(C, machine.Event) machine.Effects
	// Story is a run that shows it, as a search has found it: for those that take one
	// longer than a moment. TestFlaws with -runs=5000 searches again, for some minutes.
	Story string
}

// ClassicFlaws are those of the algorithm as it was published.
var ClassicFlaws = []Flaw[*Classic]{
	{"the newer request goes first", asked(func(l *lock, r request) bool { return l.State == Wanted && r.before(l.Request) }), ""},
	{"a reply while HELD", asked(func(l *lock, r request) bool { return l.State == Wanted && l.Request.before(r) }), ""},
	{"ties are not broken", asked(func(l *lock, r request) bool { return l.State == Held || l.Request.Time < r.Time }), ""},
	{"the clock does not learn from messages", func(c *Classic, e machine.Event) machine.Effects {
		clock := c.clock
		out := c.Step(e)
		if e.Msg != nil {
			c.clock = clock
		}
		return out
	}, ""},
	{"a reply to a request that was withdrawn counts", func(c *Classic, e machine.Event) machine.Effects {
		if e.Msg != nil && e.Msg.Kind == Reply && len(c.locks) > 0 {
			m := *e.Msg
			m.Body, _ = json.Marshal(content{Lock: c.locks[0].Name, Time: c.locks[0].Request.Time})
			e.Msg = &m
		}
		return c.Step(e)
	}, ""},
}

// asked is a step in which another rule decides who gets no reply yet.
func asked(deferred func(*lock, request) bool) func(*Classic, machine.Event) machine.Effects {
	return func(c *Classic, e machine.Event) machine.Effects {
		if e.Msg == nil || e.Msg.Kind != Request || len(c.locks) == 0 {
			return c.Step(e)
		}
		content, _ := read(e.Msg)
		l := &c.locks[0]
		was := *l
		if deferred(&was, request{content.Time, e.Msg.From}) {
			l.State = Held
		} else { // it waits for nobody knows whom, and is the last
			l.State, l.Request, l.Awaits = Wanted, request{Time: 2 * maxClock}, []machine.NodeID{""}
		}
		out := c.Step(e)
		l.State, l.Request, l.Awaits = was.State, was.Request, was.Awaits
		return out
	}
}

// MemberFlaws are those of the extension by views.
var MemberFlaws = []Flaw[*Member]{
	{"nobody waits for the end of a lease", func(m *Member, e machine.Event) machine.Effects {
		m.closed = never
		return m.Step(e)
	}, `
seed 100
clog 1->* at 300µs for 18ms
clog 2<->* at 17ms for 60ms
`},
	{"a holder does not look at its lease", func(m *Member, e machine.Event) machine.Effects {
		for i := range m.peers {
			m.peers[i].Answered = e.Now
		}
		return m.Step(e)
	}, `
seed 32
pause 1 at 300µs for 27ms
`},
	{"a view is acted upon and not persisted", func(m *Member, e machine.Event) machine.Effects {
		out := m.Step(e)
		if len(out.Persist) > 0 {
			forgets := m.Clone().(*Member)
			forgets.view = View{Members: m.classic.nodes}
			out.Persist = forgets.Compact()
		}
		return out
	}, `
seed 4372
crash 3 at 0s for 90ms
clog 1->2,3 at 30ms for 80ms
crash 2 after send 26 for 1ms
`},
	{"the clock begins anew after a crash", func(m *Member, e machine.Event) machine.Effects {
		out := m.Step(e)
		if len(e.Recovered) > 0 {
			m.classic.clock = 1
		}
		return out
	}, `
seed 1425
crash 3 at 0s for 3ms
crash 1 at 400µs for 71ms
crash 3 after event 27 for 100ms
crash 2 after send 39 for 300µs
`},
	{"requests are made before all are in the view", func(m *Member, e machine.Event) machine.Effects {
		for i := range m.peers {
			m.peers[i].View = m.view.Number
		}
		return m.Step(e)
	}, `
seed 3125
pause 3 at 3ms for 13ms
clog 1->2,3 at 10ms for 28.3ms
`},
	{"replies outlive their view", func(m *Member, e machine.Event) machine.Effects {
		before := m.Clone().(*Member)
		out := m.Step(e)
		if m.view.Number == before.view.Number || len(before.classic.locks) == 0 || len(m.classic.locks) == 0 {
			return out
		}
		if l := &m.classic.locks[0]; l.State != Held && before.classic.locks[0].State == Wanted {
			*l = before.classic.locks[0]
			l.View = m.view.Number
			l.Awaits = slices.DeleteFunc(l.Awaits, func(id machine.NodeID) bool { return !m.view.has(id) })
		}
		return out
	}, ""},
	{"the program does not hear that its lease is over", func(m *Member, e machine.Event) machine.Effects {
		out := m.Step(e)
		out.Notify = slices.DeleteFunc(out.Notify, func(n any) bool { l, ok := n.(Lost); return ok && l.Why == ErrLost })
		return out
	}, ""},
	{"a minority goes on", func(m *Member, e machine.Event) machine.Effects {
		out := m.Step(e)
		if e.Timer == beat && len(m.alive()) < majority(m.classic.nodes) {
			m.adopt(View{m.view.next(0), m.alive()})
		}
		for i := range m.peers {
			if !m.view.has(m.peers[i].ID) {
				m.peers[i].Answered = e.Now
			}
		}
		return out
	}, ""},
}

// GoesOn is the flaw of a holder that does not mind what happened in views without it.
var GoesOn = Flaw[*Member]{"who was left out goes on when it is back", func(m *Member, e machine.Event) machine.Effects {
	for i := range m.classic.locks {
		m.classic.locks[i].View = 2 * maxView
	}
	return m.Step(e)
}, ""}

// Flawed is a core with a flaw.
type Flawed[C interface {
	machine.Machine
	Holds(string, time.Duration) bool
}] struct {
	Core C
	Flaw Flaw[C]
}

// Step implements machine.Machine, as the others do.
func (f *Flawed[C]) Step(e machine.Event) machine.Effects { return f.Flaw.Step(f.Core, e) }
func (f *Flawed[C]) State() any                           { return f.Core.State() }
func (f *Flawed[C]) Clone() machine.Machine               { return &Flawed[C]{f.Core.Clone().(C), f.Flaw} }
func (f *Flawed[C]) Holds(lock string, now time.Duration) bool {
	return f.Core.Holds(lock, now)
}
