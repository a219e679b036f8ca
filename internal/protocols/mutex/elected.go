package mutex

import (
	"cmp"
	"slices"
	"time"

	"weensydb/internal/protocols/election"
	"weensydb/machine"
)

// fencesPerEpoch separates the two parts of a fencing token: 3000000007 is the seventh
// grant of epoch 3.
const fencesPerEpoch = 1_000_000_000

// maxBids limits the locks that a node wants or holds, so that their list fits one message.
const maxBids = 32

// A bid is a lock that the node's program wants or holds.
type bid struct {
	Lock   string `json:"lock,omitempty"`
	Ticket ticket `json:"ticket,omitzero"` // Coordinator only; zero until it is requested
	Fence  uint64 `json:"fence,omitzero"`  // zero until it is granted

	caller uint64
	retry  time.Duration // when to repeat the request
}

// elected is the part that Coordinator, Ring and Leadership share: the election, the
// program's bids, and the rule that a lock is lost when the node's lease lapses.
type elected struct {
	self     machine.NodeID
	election *election.Majority
	bids     []bid
	watching bool // the lease timer is set

	now time.Duration
	out machine.Effects // of the current step
}

func newElected(self machine.NodeID, nodes []machine.NodeID, lease time.Duration) elected {
	return elected{self: self, election: election.NewMajority(self, nodes, lease)}
}

// begin starts a step. It drops the locks if the lease has lapsed, before e can renew it.
func (n *elected) begin(e machine.Event) (lapsed bool) {
	n.now = e.Now
	if lapsed = !n.leased(); lapsed {
		n.lose(ErrLost)
	}
	return lapsed
}

// elect passes an event to the election.
func (n *elected) elect(e machine.Event) {
	e.Now = n.now
	out := n.election.Step(e)
	n.out.Persist = append(n.out.Persist, out.Persist...)
	n.out.Send = append(n.out.Send, out.Send...)
	n.out.Timers = append(n.out.Timers, out.Timers...)
}

func (n *elected) campaign() { n.elect(machine.Event{Cmd: election.Campaign{}}) }

// command handles Acquire and Release. It returns the bid that was released, if any.
func (n *elected) command(e machine.Event) (released bid) {
	switch cmd := e.Cmd.(type) {
	case Acquire:
		if err := n.refusal(cmd.Lock); err != nil {
			n.out.Notify = append(n.out.Notify, Lost{cmd.Lock, cmd.Caller, err})
		} else {
			n.bids = append(n.bids, bid{Lock: cmd.Lock, caller: cmd.Caller})
		}
	case Release:
		if i := n.find(cmd.Lock); i >= 0 && n.bids[i].caller == cmd.Caller {
			released = n.bids[i]
			n.bids = slices.Delete(n.bids, i, i+1)
		}
	}
	return released
}

func (n *elected) refusal(lock string) error {
	switch {
	case n.election.Status().IsForeign():
		return ErrForeign
	case !isName(lock):
		return ErrName
	case n.find(lock) >= 0:
		return ErrBusy
	case len(n.bids) >= maxBids:
		return ErrMany
	}
	return nil
}

func (n *elected) find(lock string) int {
	return slices.IndexFunc(n.bids, func(b bid) bool { return b.Lock == lock })
}

func (n *elected) grant(b *bid, fence uint64) {
	b.Fence = fence
	n.out.Notify = append(n.out.Notify, Granted{b.Lock, b.caller, fence})
}

// lose takes all held locks from the program.
func (n *elected) lose(why error) {
	for _, b := range n.bids {
		if b.held() {
			n.out.Notify = append(n.out.Notify, Lost{b.Lock, b.caller, why})
		}
	}
	n.bids = slices.DeleteFunc(n.bids, bid.held)
}

// end finishes a step and returns its effects.
func (n *elected) end() (out machine.Effects) {
	if n.holding() || n.watching {
		timer := machine.Timer{Name: "lease", After: -1}
		if n.watching = n.holding(); n.watching {
			timer.After = max(n.Until()-n.now, time.Microsecond) // a shorter one may not advance the clock
		}
		n.out.Timers = append(n.out.Timers, timer)
	}
	out, n.out = n.out, machine.Effects{}
	return out
}

func (b bid) held() bool         { return b.Fence > 0 }
func (n *elected) holding() bool { return slices.ContainsFunc(n.bids, bid.held) }
func (n *elected) leased() bool  { return n.now < n.Until() }
func (n *elected) epoch() uint64 { return n.election.Status().Epoch }
func (n *elected) leads() bool   { return n.election.Status().Phase == election.Leader }

// vacant reports whether this node leads, and no other node holds a lock of an earlier epoch.
func (n *elected) vacant() bool {
	return n.leads() && !slices.ContainsFunc(n.election.Nodes(), func(id machine.NodeID) bool {
		p := n.election.Peer(id)
		return id != n.self && !p.Idle && !p.Expired
	})
}

// Until returns the end of the node's lease on its own clock. A driver that is delayed between
// two steps must tell its program that the locks are lost at that time.
func (n *elected) Until() time.Duration { return n.election.Until() }

// Holds reports whether the node holds a lock at this time of its clock. It is for checkers.
func (n *elected) Holds(lock string, now time.Duration) bool {
	i := n.find(lock)
	return i >= 0 && n.bids[i].held() && now < n.Until()
}

// Compact implements machine.Compactor.
func (n *elected) Compact() [][]byte { return n.election.Compact() }

func (n *elected) clone() elected {
	clone := *n
	clone.election, clone.bids = n.election.Clone().(*election.Majority), slices.Clone(n.bids)
	return clone
}

// electedState is the part of State that the three cores share.
type electedState struct {
	election.State
	Locks []lockState `json:"locks,omitempty"`
}

type lockState struct {
	Lock  string `json:"lock"`
	State State  `json:"state"`
	Fence uint64 `json:"fence,omitzero"`
}

func (n *elected) state() electedState {
	s := electedState{State: n.election.Status()}
	for _, b := range n.bids {
		l := lockState{b.Lock, Wanted, b.Fence}
		if b.held() {
			l.State = Held
		}
		s.Locks = append(s.Locks, l)
	}
	return s
}

// A ticket identifies a request to the coordinator. A node never reuses one.
type ticket struct {
	Life uint64 `json:"life"`
	Time uint64 `json:"time"` // Lamport time
}

func (t ticket) compare(u ticket) int {
	return cmp.Or(cmp.Compare(t.Life, u.Life), cmp.Compare(t.Time, u.Time))
}
