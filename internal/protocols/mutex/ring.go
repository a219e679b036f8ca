package mutex

import (
	"encoding/json"
	"slices"
	"strconv"
	"time"

	"weensydb/machine"
)

const (
	tokenKind = "TOKEN"
	passTimer = "pass the token"
)

// A token is the permission to enter. An epoch has at most one.
type token struct {
	Epoch  uint64 `json:"epoch"`
	Hop    uint64 `json:"hop"`            // number of passes, to recognize a duplicate
	Grants uint64 `json:"grants"`         // number of entries, for fencing tokens
	Skip   []int  `json:"skip,omitempty"` // ranks of silent nodes; never modified
}

// Ring is a node of a token ring. The token visits the nodes in order of rank, and only the
// node that has it may enter. The leader of an election.Majority replaces a lost token.
//
// There is one token, so locks of different names exclude each other across nodes. A node keeps
// it until it holds no lock; refusing further locks meanwhile would deadlock nested ones.
type Ring struct {
	elected
	pace time.Duration

	token token  // zero if it is elsewhere
	last  token  // the last one that this node accepted
	born  uint64 // epoch in the log at the start of this life

	created uint64        // epoch of the last token that this node created as the leader
	seen    time.Duration // the leader's last evidence of that token
}

// NewRing returns a node of a group, which self belongs to. A node that wants no lock keeps
// the token for pace, so that an idle ring does not spin. Pace must be positive, and less than
// a tenth of the lease.
func NewRing(self machine.NodeID, nodes []machine.NodeID, lease, pace time.Duration) *Ring {
	return &Ring{elected: newElected(self, nodes, lease), pace: pace}
}

// Step implements machine.Machine.
func (r *Ring) Step(e machine.Event) machine.Effects {
	wasHolding := r.holding()
	if r.begin(e) && wasHolding {
		r.token = token{} // the program needs time to stop, so the token is not passed on
	}
	r.election.SetBusy(r.holding())
	r.elect(e)
	if e.Recovered != nil {
		r.born = r.epoch()
		r.campaign()
	}
	released := r.command(e).held()
	if e.Msg != nil && e.Msg.Kind == tokenKind {
		r.receive(e.Msg.Body)
	}
	if r.token.Epoch != 0 && r.token.Epoch != r.epoch() && !r.holding() {
		r.discard(r.token)
		r.token = token{}
	}
	if r.leads() {
		r.monitor()
	}
	if r.token.Epoch != 0 && !r.holding() && (released || e.Timer == passTimer) {
		r.pass()
	}
	if r.token.Epoch != 0 && r.leased() {
		r.enter()
	}
	return r.end()
}

func (r *Ring) receive(body []byte) {
	var t token
	switch {
	case json.Unmarshal(body, &t) != nil || t.Epoch == 0:
	case t.Epoch != r.epoch():
		r.discard(t)
	case t.Epoch == r.last.Epoch && t.Hop <= r.last.Hop: // a duplicate
	case t.Epoch == r.born: // an earlier life may have passed this token on already
		r.discard(t)
	default:
		r.take(t)
	}
}

func (r *Ring) discard(t token) {
	r.out.Notify = append(r.out.Notify, "discards the token of epoch "+strconv.FormatUint(t.Epoch, 10))
}

func (r *Ring) take(t token) {
	r.token, r.last = t, t
	r.out.Timers = append(r.out.Timers, machine.Timer{Name: passTimer, After: r.pace})
}

func (r *Ring) enter() {
	for i := range r.bids {
		if b := &r.bids[i]; !b.held() && r.token.Grants < fencesPerEpoch-1 {
			r.token.Grants++
			r.grant(b, r.token.Epoch*fencesPerEpoch+r.token.Grants)
		}
	}
}

// pass sends the token to the next node that is not skipped. The leader updates that list.
func (r *Ring) pass() {
	t, nodes := r.token, r.election.Nodes()
	r.token = token{}
	if t.Grants == fencesPerEpoch-1 {
		return // its fencing tokens are used up; the leader will replace it
	}
	if r.leads() {
		t.Skip = nil
		for rank, id := range nodes {
			if r.election.Peer(id).Silent {
				t.Skip = append(t.Skip, rank)
			}
		}
	}
	t.Hop++
	self := slices.Index(nodes, r.self)
	for next := (self + 1) % len(nodes); next != self; next = (next + 1) % len(nodes) {
		if !slices.Contains(t.Skip, next) {
			body, _ := json.Marshal(t) // numbers always marshal
			r.out.Send = append(r.out.Send, machine.Msg{To: nodes[next], Kind: tokenKind, Body: body})
			return
		}
	}
	r.take(t)
}

// monitor creates the token of the leader's epoch, and starts a new epoch if that token is lost.
// A wrong suspicion is safe: a node that accepts the new epoch discards the old token.
func (r *Ring) monitor() {
	nodes := r.election.Nodes()
	inUse := slices.ContainsFunc(nodes, func(id machine.NodeID) bool { return r.election.Peer(id).Busy })
	// Each node takes at most one period for a hop, and one for a hold that no ACCEPT reports.
	lap := time.Duration(len(nodes)) * 2 * r.election.Period()
	switch {
	case r.created != r.epoch():
		if r.vacant() && !r.holding() {
			r.created, r.seen = r.epoch(), r.now
			r.out.Notify = append(r.out.Notify, "creates the token of epoch "+strconv.FormatUint(r.created, 10))
			r.take(token{Epoch: r.created})
		}
	case r.token.Epoch != 0 || inUse:
		r.seen = r.now
	case r.now > r.seen+lap:
		r.out.Notify = append(r.out.Notify, "suspects that the token is lost")
		r.campaign()
	}
}

// State implements machine.Machine.
func (r *Ring) State() any {
	return struct {
		electedState
		Token token `json:"token,omitzero"`
	}{r.state(), r.token}
}

// Clone implements machine.Machine.
func (r *Ring) Clone() machine.Machine {
	clone := *r
	clone.elected = r.clone()
	return &clone
}
