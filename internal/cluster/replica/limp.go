package replica

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"weensydb/internal/cluster/group"
)

// This file implements rules 18 and 19: it decides whether this node limps. transfer.go acts on that.

// Times, in units of limpUnit.
const (
	reportAfter   = 2   // of symptoms, before a node reports that it is slow
	handOverAfter = 3   // before a leader acts, by which time followers with the same fault have reported it
	restFor       = 300 // after a handover
)

// minBandwidth is assumed for a link, in bytes per second, when there is nothing to compare it with.
const minBandwidth = 64 << 10

// limpUnit scales all limits. A short election timeout must not turn ordinary delays into symptoms.
func (r *Replica) limpUnit() time.Duration { return max(r.config.Timeout, time.Second) }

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

// limpState is what a node has observed of itself.
type limpState struct {
	vitals group.Vitals

	slow, worse gauge                                 // of all symptoms, and of those that another leader would not have
	blame       [len(group.Bottlenecks)]time.Duration // the recent time with symptoms that each has caused
	last        symptom
	recovering  bool // it has completed work in time since the last symptom

	congestedUntil, restUntil time.Duration

	stutter stutterState
	backlog backlogTimer

	// Recent measurements.
	writeTime time.Duration // the longest write; it decays
	lateness  time.Duration // of ticks, on average
	traffic   int64         // bytes of Config.Traffic in about one election timeout

	// As of the last tick.
	tickAt     time.Duration
	committed  uint64
	allTraffic int64

	receiveLag lagTimer
	wasCurrent bool // since its last Load, it has had the leader's log in time
}

// noteWrite takes the age of a write.
func (l *limpState) noteWrite(age time.Duration) { l.writeTime = max(l.writeTime, age) }

// tickLimp updates the Vitals.
func (r *Replica) tickLimp() {
	l, unit := &r.limp, r.limpUnit()
	passed := min(r.now-l.tickAt, unit) // a single pause is no limp
	late := max(0, passed-r.heartbeat())
	l.tickAt = r.now
	r.measure(late)
	r.countStall(passed, late)
	r.scoreSymptom(r.findSymptom(late), passed)

	l.vitals.Backlog = max(r.measureBacklog(), 1)
	if r.now >= l.restUntil {
		l.vitals.Resting = ""
		if l.vitals.Backlog > r.maxBacklog() {
			l.vitals.Resting = group.SlowCPU
		}
	}
	_, roundTrip := r.quorumPeer()
	l.vitals.Cost = max(l.writeTime+l.lateness+roundTrip, 1)
	l.vitals.Congested = r.leading() && r.now < l.congestedUntil
	hasLeader := r.leading() || r.reporting(r.leader)
	l.vitals.CutOff = hasLeader && r.config.CutOff != nil && r.config.CutOff(r.state.Term)
}

func (r *Replica) measure(late time.Duration) {
	l := &r.limp
	l.lateness += (late - l.lateness) / 8
	l.writeTime = min(l.writeTime-l.writeTime/16, r.maxLag())
	l.noteWrite(r.writeAge())
	if r.config.Traffic != nil {
		all := r.config.Traffic()
		l.traffic += all - l.allTraffic - l.traffic/ticksPerTimeout
		l.allTraffic = all
	}
}

// writeAge returns how long the oldest write has waited for a disk that has space.
func (r *Replica) writeAge() time.Duration {
	if len(r.pending) == 0 || r.diskFull {
		return 0
	}
	return r.now - r.pending[0].since
}

// findSymptom compares each wait with a fixed limit, and with what the other voters achieve.
func (r *Replica) findSymptom(late time.Duration) (found symptom) {
	unit, others := r.limpUnit(), r.othersSpeed()
	found.note(late, unit/4, others.allowance(unit/8))
	found.note(r.writeAge(), unit, others.allowance(unit/4))
	if r.leading() {
		r.checkLeaderLink(&found, others)
	} else {
		r.checkFollowerLink(&found, others)
	}
	return found
}

// checkLeaderLink tells a slow link from a busy one, whose rounds are long because it carries many bytes.
func (r *Replica) checkLeaderLink(found *symptom, others speed) {
	l, unit := &r.limp, r.limpUnit()
	waited, bytes := r.oldestRound()
	carried := bytes*int64(len(r.members().Members)-1) + l.traffic
	transferTime := func(bandwidth int64) time.Duration {
		return time.Duration(float64(carried) / float64(bandwidth) * float64(time.Second))
	}
	limit := others.allowance(unit / 8)
	if r.mostCutOff() && r.lead.admitting { // the requests wait outside, for at least the lease of a channel
		waited = max(waited, unit+slowerBy*others.cost)
	}
	if waited > limit {
		l.congestedUntil = r.now + 2*unit
	}
	relativeLimit := never
	if others.bandwidth != 0 {
		relativeLimit = limit + slowerBy*transferTime(others.bandwidth)
	}
	found.note(waited, 2*unit+slowerBy*others.cost+transferTime(minBandwidth), relativeLimit)
}

// oldestRound returns the age of the oldest round in flight, and the bytes that it has had to wait for.
func (r *Replica) oldestRound() (age time.Duration, bytes int64) {
	f := &r.lead.flights
	if f.empty() || r.rounds.full.Load() {
		return 0, 0
	}
	return r.now - f.rounds[0].started, int64(f.rounds[0].queued)
}

// checkFollowerLink looks for a log that arrives late, or requests that do not get through. Neither is this
// node's fault if the leader is in trouble.
func (r *Replica) checkFollowerLink(found *symptom, others speed) {
	l, leader := &r.limp, r.peer(r.leader)
	l.wasCurrent = l.wasCurrent && !r.rebuilding
	leaderIsWell := r.reporting(r.leader) && !leader.Congested && leader.Slow == ""
	if !leaderIsWell || r.rebuilding || r.diskFull {
		l.receiveLag = lagTimer{}
		return
	}
	received, _ := r.config.Storage.LastIndex()
	limit := r.limpUnit() + slowerBy*others.cost
	awaited := l.receiveLag.target
	if awaited != 0 && received >= awaited && r.now-l.receiveLag.since <= limit {
		l.wasCurrent = true
	}
	lag := l.receiveLag.update(received, leader.Commit, r.now)
	if l.wasCurrent {
		found.note(lag, limit, never)
	}
	if l.vitals.CutOff && !r.mostCutOff() {
		found.delay = max(found.delay, r.limpUnit()) // a channel lapses after about that time
	}
}

// scoreSymptom decides whether symptoms have lasted, and what has caused them.
func (r *Replica) scoreSymptom(found symptom, passed time.Duration) {
	l := &r.limp
	worked := r.committed != l.committed || l.mainCause() == group.SlowCPU // for which a tick is work
	completedInTime := worked && l.last.delay == 0
	l.recovering = found.delay == 0 && (l.recovering || completedInTime)
	l.last, l.committed = found, r.committed
	l.slow.update(found.delay != 0, l.recovering, passed, r.limpUnit())
	l.worse.update(found.worse, l.recovering || found.delay != 0, passed, r.limpUnit())

	if l.slow.level == 0 {
		clear(l.blame[:])
	}
	if found.delay != 0 {
		for i := range l.blame {
			l.blame[i] -= l.blame[i] / 16
		}
		l.blame[slices.Index(group.Bottlenecks[:], r.explain(found.delay))] += passed
	}
	l.vitals.Slow = ""
	if l.slow.tripped {
		l.vitals.Slow = l.mainCause()
	} else if r.stuttering() {
		l.vitals.Slow = group.SlowDisk
	}
}

func (l *limpState) mainCause() group.Bottleneck {
	return group.Bottlenecks[slices.Index(l.blame[:], slices.Max(l.blame[:]))]
}

// explain names the cause of a delay. A starved node also has slow writes, and a slow disk causes slow rounds.
func (r *Replica) explain(delay time.Duration) group.Bottleneck {
	switch l := &r.limp; {
	case l.lateness > r.limpUnit()/25 && l.lateness >= min(delay, r.limpUnit())/8:
		return group.SlowCPU
	case l.writeTime >= min(delay, r.maxLag())/2:
		return group.SlowDisk
	}
	return group.SlowNetwork
}

// limping reports whether this node is slow, and much slower than another leader would be.
func (r *Replica) limping() bool { return r.limp.worse.tripped }

// mustHandOver reports whether a leader has limped for long enough.
func (r *Replica) mustHandOver() bool {
	return r.limp.last.worse && r.limp.worse.level == handOverAfter*r.limpUnit()
}

// stuck reports whether a leader has completed no round for a long time, or no requests reach it.
func (r *Replica) stuck() bool {
	if !r.leading() {
		return false
	}
	age, _ := r.oldestRound()
	usual := max(r.othersSpeed().cost, r.limp.writeTime)
	return age > handOverAfter*r.limpUnit()+slowerBy*usual || r.mostCutOff() && r.limping()
}

// rest makes this node the last choice for a leader, for a while.
func (r *Replica) rest() {
	r.limp.vitals.Resting = r.limp.vitals.Slow
	r.limp.restUntil = r.now + restFor*r.limpUnit()
}

// reporting reports whether another node, which may be raft.None, has sent a report recently.
func (r *Replica) reporting(id uint64) bool {
	if id == raft.None || id == r.config.ID {
		return false
	}
	p := r.peer(id)
	return p.reported && r.now-p.reportedAt <= 3*r.limpUnit()
}
