package shardsim

import (
	"fmt"
	"slices"
	"sort"
	"time"

	"weensydb/internal/backend/watch"
	"weensydb/internal/cluster/shard"
	"weensydb/machine"
)

// A host is a machine whose messages and timers are functions. A crash of the clients' host only loses messages.
type host struct {
	*run
	name    machine.NodeID
	group   *group  // nil for the clients
	timers  []timer // the latest first
	alarm   time.Duration
	effects machine.Effects
	work    int // messages that it has sent or received
}

type timer struct {
	at time.Duration
	f  func()
}

func (h *host) after(d time.Duration, f func()) {
	at := h.world.Now() + d
	h.timers = slices.Insert(h.timers, sort.Search(len(h.timers), func(i int) bool { return h.timers[i].at <= at }), timer{at, f})
}

// send has another host call f, any number of times.
func (r *run) send(to *host, kind string, f func()) {
	from := r.current
	from.effects.Send = append(from.effects.Send, machine.Msg{To: to.name, Kind: kind, Clock: uint64(len(r.packets))})
	r.packets = append(r.packets, f)
	from.work++
}

// note adds a line to the trace of a lesson.
func (r *run) note(format string, args ...any) {
	if r.Lesson != Stress {
		r.current.effects.Notify = append(r.current.effects.Notify, fmt.Sprintf(format, args...))
	}
}

// Step implements machine.Machine.
func (h *host) Step(e machine.Event) machine.Effects {
	h.current, h.effects = h, machine.Effects{Send: h.effects.Send[:0], Timers: h.effects.Timers[:0]} // the World has copied them
	if e.Msg != nil {
		h.work++
		h.packets[e.Msg.Clock]()
	} else if h.alarm = 0; e.Recovered != nil && h.group != nil {
		h.group.restart()
	}
	for now := h.world.Now(); len(h.timers) > 0; {
		next := h.timers[len(h.timers)-1]
		if next.at > now {
			if next.at != h.alarm {
				h.alarm, h.effects.Timers = next.at, append(h.effects.Timers, machine.Timer{Name: "wake", After: next.at - now})
			}
			break
		}
		h.timers = h.timers[:len(h.timers)-1]
		next.f()
	}
	h.current = nil
	return h.effects
}

// State is what a trace shows of a host.
type State struct {
	State     string `json:"state"`
	Slots     int    `json:"slots,omitempty"`
	Decisions int    `json:"decisions,omitempty"`
}

// State implements machine.Machine.
func (h *host) State() any {
	g := h.group
	if g == nil || g.term == nil || g.catalog == nil {
		return State{State: "RUNNING"}
	}
	table := g.term.table
	s := State{"SERVING", g.slots, 0}
	for _, key := range table.Shard().Annotations() {
		if shard.Votes(key, table.Shard().Annotation(key)) != nil {
			s.Decisions++
		}
	}
	if table.Shard().Annotation(watch.HoldKey) != nil {
		s.State = "HOLDING"
	} else if open, _ := table.Prepared(); len(open) > 0 {
		s.State = "PREPARED"
	}
	return s
}

// Clone panics, because a Table cannot be copied.
func (h *host) Clone() machine.Machine { panic("a shard cannot be cloned") }
