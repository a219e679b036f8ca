package replica

import (
	"cmp"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
)

// slowerBy is how many times slower than the others a node must be, to limp.
const slowerBy = 3

// A speed is what the other voters achieve. A leader compares itself with a quorum of them, which would replace it.
// A follower compares itself with the fastest, because the others' cost may include the round trip to itself.
type speed struct {
	known     bool          // enough of them are sound
	cost      time.Duration // of a small round; if not known, the highest that a voter reports
	bandwidth int64         // in bytes per second; 0 unless a quorum has measured it
	stalled   time.Duration // as in group.Vitals; never unless enough of them report it
}

// allowance returns how long this node may take for what the others need cost for.
func (s speed) allowance(slack time.Duration) time.Duration {
	if !s.known {
		return never
	}
	return slack + slowerBy*s.cost
}

func (r *Replica) othersSpeed() speed {
	var costs, stalls []time.Duration
	var bandwidths []int64
	var highest time.Duration
	voters := r.members().Voters
	for _, id := range voters {
		p := r.peer(id)
		if r.reporting(id) {
			highest = max(highest, p.Cost)
		}
		if r.sound(id) {
			costs = append(costs, p.Cost)
			stalls = append(stalls, cmp.Or(p.Stalled, never))
			bandwidths = append(bandwidths, p.Bandwidth)
		}
	}
	needed := 1
	if r.role == raft.StateLeader {
		needed = len(voters)/2 + 1
	}
	if len(costs) < needed {
		return speed{cost: highest}
	}
	slices.Sort(costs)
	slices.Sort(bandwidths)
	slices.Sort(stalls)
	return speed{
		known: true, cost: costs[needed-1], bandwidth: bandwidths[len(bandwidths)-needed], stalled: stalls[needed-1],
	}
}

// sound reports whether another node says that it could lead, and at what cost. It is less strict than fit, because
// a leader's own link may be why a follower is behind.
func (r *Replica) sound(id uint64) bool {
	p := r.peer(id)
	return r.reporting(id) && p.Cost != 0 && !p.Full && !p.Busy
}

// cutOff reports whether a node, which may be this one, has set group.Vitals.CutOff.
func (r *Replica) cutOff(id uint64) bool {
	if id == r.config.ID {
		return r.limp.vitals.CutOff
	}
	return r.reporting(id) && r.peer(id).CutOff
}

// mostCutOff reports whether a quorum of voters cannot send requests to the leader.
func (r *Replica) mostCutOff() bool {
	voters, count := r.members().Voters, 0
	for _, id := range voters {
		if id != r.leader && r.cutOff(id) {
			count++
		}
	}
	return count > len(voters)/2
}

// quorumPeer returns the most distant voter that this node would need for a quorum without the leader, and the
// round trip to it. The ID is 0 if there is no such voter.
func (r *Replica) quorumPeer() (id uint64, roundTrip time.Duration) {
	voters := r.members().Voters
	others := slices.DeleteFunc(slices.Clone(voters), func(id uint64) bool { return id == r.leader || !r.reporting(id) })
	needed := min(len(others), len(voters)/2)
	if needed == 0 {
		return 0, 0
	}
	slices.SortFunc(others, func(a, b uint64) int { return cmp.Compare(r.peer(a).RoundTrip, r.peer(b).RoundTrip) })
	id = others[needed-1]
	return id, r.peer(id).RoundTrip
}

// A Measurement asks a follower to measure its bandwidth.
type Measurement struct {
	Peer   uint64 // the voter at the other end
	Leader uint64 // if not 0, the bandwidth to it is compared with that
	Term   uint64
}

// WantedMeasurement reports whether the leader's link is in doubt, and what this node should measure.
func (r *Replica) WantedMeasurement() (m Measurement, wanted bool) {
	if !r.reporting(r.leader) || !r.members().Votes(r.config.ID) {
		return m, false
	}
	if slices.ContainsFunc(r.members().Voters, r.cutOff) {
		m.Leader = r.leader
	} else if !r.peer(r.leader).Congested {
		return m, false
	}
	m.Peer, _ = r.quorumPeer()
	m.Term = r.state.Term
	return m, m.Peer != 0
}
