package limp

import (
	"cmp"
	"slices"
	"time"

	"weensydb/internal/cluster/group"
)

// slowerBy is how many times slower than the others a node must be, to limp.
const slowerBy = 3

// A Report is what another node has said about itself.
type Report struct {
	group.Vitals
	Commit        uint64
	Unable        bool          // to lead: its disk is full, or it is loading or stopping
	At, RoundTrip time.Duration // when the Report arrived; the latest round trip to that node
}

// Report takes the latest Report of a node.
func (d *Detector) Report(id uint64, r Report) { d.reports[id] = r }

// Reporting reports whether another node, which may be 0, has sent a Report recently.
func (d *Detector) Reporting(id uint64, now time.Duration) bool {
	r, found := d.reports[id]
	return found && id != 0 && id != d.id && now-r.At <= 3*d.unit
}

// Sound reports whether another node says that it could lead, and at what cost. It may lack entries, because
// a leader's own link may be why a follower is behind.
func (d *Detector) Sound(id uint64, now time.Duration) bool {
	return d.Reporting(id, now) && d.reports[id].Cost != 0 && !d.reports[id].Unable
}

// Handicap ranks another voter as a successor. Lower is better, and 0 means none.
func (d *Detector) Handicap(id uint64) int {
	switch r := d.reports[id]; {
	case d.Behind(id):
		return 3
	case r.Slow != "":
		return 2
	case r.Resting != "":
		return 1
	}
	return 0
}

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

func (d *Detector) othersSpeed(s State) speed {
	var costs, stalls []time.Duration
	var bandwidths []int64
	var highest time.Duration
	for _, id := range s.Members.Voters {
		r := d.reports[id]
		if d.Reporting(id, s.Now) {
			highest = max(highest, r.Cost)
		}
		if d.Sound(id, s.Now) {
			costs = append(costs, r.Cost)
			stalls = append(stalls, cmp.Or(r.Stalled, never))
			bandwidths = append(bandwidths, r.Bandwidth)
		}
	}
	needed := 1
	if s.Leader == d.id {
		needed = len(s.Members.Voters)/2 + 1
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

// cutOff reports whether a node, which may be this one, has set group.Vitals.CutOff.
func (d *Detector) cutOff(id uint64, now time.Duration) bool {
	if id == d.id {
		return d.vitals.CutOff
	}
	return d.Reporting(id, now) && d.reports[id].CutOff
}

// mostCutOff reports whether a quorum of voters cannot send requests to the leader.
func (d *Detector) mostCutOff(s State) bool {
	count := 0
	for _, id := range s.Members.Voters {
		if id != s.Leader && d.cutOff(id, s.Now) {
			count++
		}
	}
	return count > len(s.Members.Voters)/2 && s.Now >= d.excusedUntil
}

// quorumPeer returns the most distant voter that this node would need for a quorum without the leader, and the
// round trip to it. The ID is 0 if there is no such voter.
func (d *Detector) quorumPeer(s State) (id uint64, roundTrip time.Duration) {
	excluded := func(id uint64) bool { return id == s.Leader || !d.Reporting(id, s.Now) }
	others := slices.DeleteFunc(slices.Clone(s.Members.Voters), excluded)
	needed := min(len(others), len(s.Members.Voters)/2)
	if needed == 0 {
		return 0, 0
	}
	slices.SortFunc(others, func(a, b uint64) int { return cmp.Compare(d.reports[a].RoundTrip, d.reports[b].RoundTrip) })
	id = others[needed-1]
	return id, d.reports[id].RoundTrip
}

// A Measurement asks a follower to measure its bandwidth.
type Measurement struct {
	Peer   uint64 // the voter at the other end
	Leader uint64 // if not 0, the bandwidth to it is compared with that
	Term   uint64
}

// WantedMeasurement reports whether the leader's link is in doubt, and what this node should measure.
func (d *Detector) WantedMeasurement(s State) (m Measurement, wanted bool) {
	if !d.Reporting(s.Leader, s.Now) || !s.Members.Votes(d.id) {
		return m, false
	}
	if slices.ContainsFunc(s.Members.Voters, func(id uint64) bool { return d.cutOff(id, s.Now) }) {
		m.Leader = s.Leader
	} else if !d.reports[s.Leader].Congested {
		return m, false
	}
	m.Peer, _ = d.quorumPeer(s)
	m.Term = s.Term
	return m, m.Peer != 0
}
