package byzantine

import (
	"errors"
	"slices"
	"strconv"

	"weensydb/machine"
)

const (
	retransmitTimer = "retransmit"
	viewTimer       = "view change"
)

// A Replica orders and executes requests. It also takes Propose commands, as a client of its own group.
type Replica struct {
	*group

	// Durable state. Only apply and the functions that it calls change it.
	view      uint64
	changing  bool        // it has left the previous view, and waits for the NEW-VIEW
	installed *message    // the latest NEW-VIEW; nil in view 0
	plan      plan        // what installed prescribes
	stable    certificate // the latest stable checkpoint; its seq is the low watermark
	slots     []slot      // the sequence numbers between the watermarks
	executed  uint64      // sequence number
	history   []decision  // the state of the service
	latest    []uint64    // by member: the number of the decision on its latest request, or 0
	own       *message    // this replica's request in progress

	// Volatile state.
	queue       []string   // values to propose after own
	pending     []*message // requests that are not executed, oldest first; at most one per member
	viewChanges []*message // by replica: the one for the highest view
	reported    []uint64   // by replica: the highest executed sequence number in a STATUS
	attempts    int        // view changes since a request was last executed
	watching    watch
	postponed   postponement
	transfer    transfer
	foreign     bool // see ErrForeignLog

	out machine.Effects // of the current step
}

// NewReplica returns the core of the replica c.ID.
func NewReplica(c Config) (*Replica, error) {
	g, err := newGroup(c)
	if err != nil {
		return nil, err
	}
	if g.self >= g.n {
		return nil, errors.New(strconv.Quote(string(c.ID)) + " is not a replica")
	}
	return &Replica{
		group: g, stable: certificate{header: header{kind: checkpoint}}, slots: make([]slot, g.window),
		latest: make([]uint64, len(g.ids)), viewChanges: make([]*message, g.n), reported: make([]uint64, g.n),
	}, nil
}

// Step implements machine.Machine.
func (r *Replica) Step(e machine.Event) machine.Effects {
	switch p, proposes := e.Cmd.(Propose); {
	case r.foreign:
	case e.Recovered != nil:
		r.recover(e.Recovered)
	case e.Msg != nil:
		if m := r.open(e.Msg); m != nil {
			r.receive(m)
		}
	case e.Timer == retransmitTimer:
		r.retransmit()
	case e.Timer == viewTimer && r.watching.armed:
		r.onTimeout()
	case proposes && len(p.Value) > MaxValue:
		r.notify(ErrTooLong)
	case proposes:
		r.queue = append(r.queue, p.Value)
	}
	if !r.foreign {
		r.startTransfer()
		r.propose()
		r.order()
		r.watch()
	}
	out := r.out
	r.out = machine.Effects{}
	return out
}

func (r *Replica) receive(m *message) {
	if m.from == r.self {
		return // a replay
	}
	switch m.kind {
	case request:
		r.onRequest(m)
	case prePrepare:
		r.onPrePrepare(m)
	case prepare, commit, checkpoint:
		if s := r.slot(m.seq); s != nil {
			s.add(m)
			r.advance(m.seq)
		}
	case viewChange:
		r.onViewChange(m)
	case newView:
		if m.view > r.view || m.view == r.view && r.changing {
			r.enterView(m)
		}
	case status:
		r.onStatus(m)
	case proof:
		r.onCertificate(m)
	case fetch:
		r.onFetch(m)
	case state:
		r.onState(m)
	}
}

func (r *Replica) send(to int, m *message) {
	if to != r.self {
		r.out.Send = append(r.out.Send, r.envelope(to, m))
	}
}

func (r *Replica) broadcast(m *message) { r.out.Send = append(r.out.Send, r.envelopes(m)...) }
func (r *Replica) notify(notice any)    { r.out.Notify = append(r.out.Notify, notice) }

// Status is the result of Replica.State.
type Status struct {
	View      uint64           `json:"view"`
	Role      string           `json:"role"`                // "primary", "backup" or "changing view"
	Stable    uint64           `json:"stable"`              // sequence number of the stable checkpoint
	Executed  uint64           `json:"executed"`            // sequence number
	Decisions uint64           `json:"decisions"`           // how many there are
	Log       []string         `json:"log,omitempty"`       // the sequence numbers after Stable, with their phases
	Behind    []machine.NodeID `json:"behind,omitempty"`    // replicas that have not reported reaching Executed
	Proposing bool             `json:"proposing,omitempty"` // a value of this replica is not decided yet
}

// State implements machine.Machine. It returns a Status.
func (r *Replica) State() any {
	s := Status{View: r.view, Role: "backup", Stable: r.stable.seq, Executed: r.executed, Decisions: r.decisions()}
	s.Proposing = r.own != nil || len(r.queue) > 0
	if r.changing {
		s.Role = "changing view"
	} else if r.primary(r.view) == r.self {
		s.Role = "primary"
	}
	for i, slot := range r.slots {
		if phase := slot.phase(); phase != "" {
			s.Log = append(s.Log, itoa(r.stable.seq+1+uint64(i))+" "+phase)
		}
	}
	for i, executed := range r.reported {
		if i != r.self && executed < r.executed {
			s.Behind = append(s.Behind, r.ids[i])
		}
	}
	return s
}

// Clone implements machine.Machine.
func (r *Replica) Clone() machine.Machine {
	c := *r
	c.slots, c.history, c.latest = slices.Clone(r.slots), slices.Clone(r.history), slices.Clone(r.latest)
	c.queue, c.pending = slices.Clone(r.queue), slices.Clone(r.pending)
	c.viewChanges, c.reported = slices.Clone(r.viewChanges), slices.Clone(r.reported)
	c.transfer.chunks = slices.Clone(r.transfer.chunks)
	return &c
}
