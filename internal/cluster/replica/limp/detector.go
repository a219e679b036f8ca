// Package limp detects a node that answers heartbeats, but is too slow to be useful. It decides when a leader
// should hand over, and ranks the successors. These are rules 18 to 20 of package replica, which acts on the decisions.
package limp

import (
	"math"
	"slices"
	"time"

	"weensydb/internal/cluster/group"
)

// Times, in multiples of Detector.unit.
const (
	reportAfter   = 2   // of symptoms, before a node reports that it is slow
	handOverAfter = 3   // before a leader acts, by which time followers with the same fault have reported it
	maxLag        = 5   // of a node that keeps up
	restFor       = 300 // after a handover
)

const (
	minBandwidth = 64 << 10 // bytes per second; assumed for a link when there is nothing to compare it with
	trafficTicks = 10       // the time constant of Detector.traffic: one election timeout
	never        = time.Duration(math.MaxInt64)
)

// State describes a node at one moment.
type State struct {
	Now          time.Duration
	Term, Leader uint64 // Leader is 0 if none is known
	Members      *group.Membership

	Received, Committed, Applied uint64 // the last entry in its log, that is committed, and in its Table

	Leading, Admitting              bool // it can complete rounds; it also admits requests
	Loading, DiskFull, Snapshotting bool

	WriteAge   time.Duration // of the oldest write that waits for a disk with free space, or 0
	RoundAge   time.Duration // of a leader's oldest round in flight, or 0
	RoundBytes int64         // that this round has had to wait for
	Silence    time.Duration // since a quorum has last answered it
}

// A Detector judges one node from its States and the reports of its peers. It is deterministic, and is not safe for
// concurrent use.
type Detector struct {
	id        uint64
	heartbeat time.Duration // the interval of ticks
	unit      time.Duration // scales all limits, so that a short election timeout makes no ordinary delay a symptom

	vitals  group.Vitals
	reports map[uint64]Report

	slow, worse gauge  // of all symptoms, and of those that another leader would not have
	blame       shares // of the recent time with symptoms
	last        symptom
	recovering  bool // it has completed work in time since the last symptom

	stalls       shares // of group.Vitals.Stalled
	loadStutters bool   // every voter has been slow as the leader, so this one stays for as long as it stutters

	congestedUntil, restUntil, stutterUntil, stalledAt time.Duration

	excusedUntil time.Duration // the channels that a long pause of this node has let lapse say nothing about any link

	// Recent measurements.
	writeTime time.Duration // the longest write; it decays
	lateness  time.Duration // of ticks, on average
	traffic   int64         // bytes

	// As of the last tick.
	tickAt     time.Duration
	committed  uint64
	allTraffic int64

	receiveLag, applyLag, backlog lagTimer
	learnerLags                   map[uint64]lagTimer // since it began to lead
	wasCurrent                    bool                // since it loaded its data, it has had the leader's log in time
}

// New returns the Detector of a node with an election timeout and a heartbeat interval.
func New(id uint64, timeout, heartbeat, now time.Duration) *Detector {
	return &Detector{
		id: id, heartbeat: heartbeat, unit: max(timeout, time.Second), tickAt: now,
		reports: map[uint64]Report{}, learnerLags: map[uint64]lagTimer{},
	}
}

// shares divide a time among the group.Bottlenecks that have caused it.
type shares [len(group.Bottlenecks)]time.Duration

func (s *shares) largest() group.Bottleneck {
	return group.Bottlenecks[slices.Index(s[:], slices.Max(s[:]))]
}

// A symptom is what one tick has found.
type symptom struct {
	delay time.Duration // the longest wait that exceeds its limit, or 0
	worse bool          // another leader would be much faster
}

func (s *symptom) note(wait, absoluteLimit, relativeLimit time.Duration) {
	if wait > min(absoluteLimit, relativeLimit) {
		s.delay = max(s.delay, wait)
	}
	s.worse = s.worse || wait > relativeLimit
}

// A gauge accumulates the time with a symptom.
type gauge struct {
	level   time.Duration // up to handOverAfter
	tripped bool          // from when the level reaches reportAfter until it is 0 again
}

// update takes a tick. Without evidence of recovery the level falls slowly, so that rare writes reveal a slow disk too.
func (g *gauge) update(present, recovering bool, passed, unit time.Duration) {
	switch {
	case present:
		g.level = min(g.level+passed, handOverAfter*unit)
	case recovering:
		g.level = max(0, g.level-passed/2)
	default:
		g.level = max(0, g.level-passed/8)
	}
	g.tripped = g.level >= reportAfter*unit || g.tripped && g.level > 0
}

// Vitals returns what the node reports to its peers, without Bandwidth.
func (d *Detector) Vitals() group.Vitals { return d.vitals }

// NoteWrite takes the duration of a write.
func (d *Detector) NoteWrite(took time.Duration) { d.writeTime = max(d.writeTime, took) }

// Tick updates the Vitals, once per heartbeat interval. traffic is the bytes that the node has exchanged with others
// so far, besides Raft's messages. cutOff is the evidence for group.Vitals.CutOff.
func (d *Detector) Tick(s State, traffic int64, cutOff bool) {
	passed := min(s.Now-d.tickAt, d.unit) // a single pause is no limp
	late := max(0, passed-d.heartbeat)
	d.tickAt = s.Now
	if late > d.unit/2 {
		d.excusedUntil = s.Now + 3*d.unit
	}
	d.lateness += (late - d.lateness) / 8
	d.writeTime = min(d.writeTime-d.writeTime/16, maxLag*d.unit)
	d.NoteWrite(s.WriteAge)
	d.traffic += traffic - d.allTraffic - d.traffic/trafficTicks
	d.allTraffic = traffic
	d.tickLags(s)
	d.countStall(s, passed, late)
	d.scoreSymptom(s, d.findSymptom(s, late), passed)

	d.vitals.Backlog = max(d.measureBacklog(s), 1)
	if s.Now >= d.restUntil {
		d.vitals.Resting = ""
		if d.Behind(d.id) {
			d.vitals.Resting = group.SlowCPU
		}
	}
	_, roundTrip := d.quorumPeer(s)
	d.vitals.Cost = max(d.writeTime+d.lateness+roundTrip, 1)
	d.vitals.Congested = s.Leading && s.Now < d.congestedUntil
	hasLeader := s.Leading || d.Reporting(s.Leader, s.Now)
	d.vitals.CutOff = hasLeader && cutOff && s.Now >= d.excusedUntil
}

// findSymptom compares each wait with a fixed limit, and with what the other voters achieve.
func (d *Detector) findSymptom(s State, late time.Duration) (found symptom) {
	others := d.othersSpeed(s)
	found.note(late, d.unit/4, others.allowance(d.unit/8))
	found.note(s.WriteAge, d.unit, others.allowance(d.unit/4))
	if s.Leading {
		d.checkLeaderLink(s, &found, others)
	} else {
		d.checkFollowerLink(s, &found, others)
	}
	return found
}

// checkLeaderLink tells a slow link from a busy one, whose rounds are long because it carries many bytes.
func (d *Detector) checkLeaderLink(s State, found *symptom, others speed) {
	carried := s.RoundBytes*int64(len(s.Members.Members)-1) + d.traffic
	transferTime := func(bandwidth int64) time.Duration {
		return time.Duration(float64(carried) / float64(bandwidth) * float64(time.Second))
	}
	waited, limit := s.RoundAge, others.allowance(d.unit/8)
	if d.mostCutOff(s) && s.Admitting { // the requests wait outside, for at least the lease of a channel
		waited = max(waited, d.unit+slowerBy*others.cost)
	}
	if waited > limit {
		d.congestedUntil = s.Now + 2*d.unit
	}
	relativeLimit := never
	if others.bandwidth != 0 {
		relativeLimit = limit + slowerBy*transferTime(others.bandwidth)
	}
	found.note(waited, 2*d.unit+slowerBy*others.cost+transferTime(minBandwidth), relativeLimit)
}

// checkFollowerLink looks for a log that arrives late, or requests that do not get through. Neither is this
// node's fault if the leader is in trouble.
func (d *Detector) checkFollowerLink(s State, found *symptom, others speed) {
	leader := d.reports[s.Leader]
	d.wasCurrent = d.wasCurrent && !s.Loading
	leaderIsWell := d.Reporting(s.Leader, s.Now) && !leader.Congested && leader.Slow == ""
	if !leaderIsWell || s.Loading || s.DiskFull {
		d.receiveLag = lagTimer{}
		return
	}
	limit := d.unit + slowerBy*others.cost
	awaited := d.receiveLag.target
	if awaited != 0 && s.Received >= awaited && s.Now-d.receiveLag.since <= limit {
		d.wasCurrent = true
	}
	lag := d.receiveLag.update(s.Received, leader.Commit, s.Now)
	if d.wasCurrent {
		found.note(lag, limit, never)
	}
	if d.vitals.CutOff && !d.mostCutOff(s) {
		found.delay = max(found.delay, d.unit) // a channel lapses after about that time
	}
}

// scoreSymptom decides whether symptoms have lasted, and what has caused them.
func (d *Detector) scoreSymptom(s State, found symptom, passed time.Duration) {
	worked := s.Committed != d.committed || d.blame.largest() == group.SlowCPU // for which a tick is work
	completedInTime := worked && d.last.delay == 0
	d.recovering = found.delay == 0 && (d.recovering || completedInTime)
	d.last, d.committed = found, s.Committed
	d.slow.update(found.delay != 0, d.recovering, passed, d.unit)
	d.worse.update(found.worse, d.recovering || found.delay != 0, passed, d.unit)

	if d.slow.level == 0 {
		clear(d.blame[:])
	}
	if found.delay != 0 {
		for i := range d.blame {
			d.blame[i] -= d.blame[i] / 16
		}
		d.blame[slices.Index(group.Bottlenecks[:], d.explain(found.delay))] += passed
	}
	d.vitals.Slow = ""
	if d.slow.tripped {
		d.vitals.Slow = d.blame.largest()
	} else if s.Now < d.stutterUntil {
		d.vitals.Slow = d.stalls.largest()
	}
}

// explain names the cause of a delay. A starved node also has slow writes, and a slow disk causes slow rounds.
func (d *Detector) explain(delay time.Duration) group.Bottleneck {
	switch {
	case d.lateness > d.unit/25 && d.lateness >= min(delay, d.unit)/8:
		return group.SlowCPU
	case d.writeTime >= min(delay, maxLag*d.unit)/2:
		return group.SlowDisk
	}
	return group.SlowNetwork
}

// Limping reports whether this node is slow, and much slower than another leader would be.
func (d *Detector) Limping() bool { return d.worse.tripped }

// MustHandOver reports whether a leader has limped for long enough.
func (d *Detector) MustHandOver() bool { return d.last.worse && d.worse.level == handOverAfter*d.unit }

// Stuck reports whether a leader has completed no round for a long time, or no requests reach it.
func (d *Detector) Stuck(s State) bool {
	usual := max(d.othersSpeed(s).cost, d.writeTime)
	noRound := s.RoundAge > handOverAfter*d.unit+slowerBy*usual
	return s.Leading && (noRound || d.mostCutOff(s) && d.Limping())
}

// MayRelieve reports whether a voter, which may be 0, should replace this slow leader. If every leader is slow because
// of its load, leadership stays with the last that has tried. That cannot explain a slow disk, because
// followers write the same log.
func (d *Detector) MayRelieve(s State, id uint64) bool {
	mayHelp := d.reports[id].Resting == "" && !d.loadStutters
	return id != 0 && (mayHelp || d.vitals.Slow == group.SlowDisk || d.Stuck(s))
}

// Rest makes this node the last choice for a leader, for a while.
func (d *Detector) Rest(now time.Duration) {
	d.vitals.Resting = d.vitals.Slow
	d.restUntil = now + restFor*d.unit
}

// BeginLeadership ends the rest, because the node's rounds now show whether it is still slow.
func (d *Detector) BeginLeadership() {
	d.restUntil = 0
	clear(d.learnerLags)
}
