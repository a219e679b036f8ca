package limp

import (
	"slices"
	"time"

	"weensydb/internal/cluster/group"
)

// A node stalls while its process is paused, its disk holds up a write, or its link passes nothing. It stutters if
// stalls are frequent, but each is too short for the gauges. Every node adds up its stalls and reports the sum.
// Stalls that all nodes have then cancel out, even if they come at different times.

// Times, in multiples of Detector.unit.
const (
	stallMemory = 30 // the time constant with which the sum decays, and how long a stutter is reported
	stallExcess = 3  // by which the sum must exceed that of the others: a tenth of the time
	stallLimit  = 6  // a sum that is reported even if the others have it too
)

// findStall returns the cause of the stall at a tick and its length so far, or "" and 0. A pause comes first, because
// it also delays writes and answers. Of a pause or a silence only the first unit counts, since an outage is no stutter.
func (d *Detector) findStall(s State, late time.Duration) (cause group.Bottleneck, length time.Duration) {
	switch {
	case late > d.unit/8:
		return group.SlowCPU, late
	case s.WriteAge > d.unit/4:
		return group.SlowDisk, s.WriteAge
	case s.Silence-late > d.unit*3/8 && s.Silence <= d.unit: // reports are up to a quarter of a unit apart
		return group.SlowNetwork, s.Silence
	}
	return "", 0
}

// countStall updates the sum at a tick. A leader is not to blame for the load of its snapshot, which a handover
// would cancel.
func (d *Detector) countStall(s State, passed, late time.Duration) {
	cause, length := d.findStall(s, late)
	ownLoad := s.Leading && s.Snapshotting
	kept := 1 - float64(passed)/float64(stallMemory*d.unit)
	d.vitals.Stalled = 1
	for i, bottleneck := range group.Bottlenecks {
		d.stalls[i] = time.Duration(float64(d.stalls[i]) * kept)
		if bottleneck == cause && !ownLoad {
			d.stalls[i] += min(length, s.Now-d.stalledAt)
		}
		d.vitals.Stalled += d.stalls[i]
	}
	if cause != "" {
		d.stalledAt = s.Now
		d.judgeStall(s, length)
	}
	// Followers write the same log, so the load cannot explain a disk that stalls.
	mayBeLoad := s.Leading && d.stallsMore(s) && d.stalls.largest() != group.SlowDisk
	d.loadStutters = mayBeLoad && (d.loadStutters || d.othersHaveTried(s))
}

// judgeStall decides whether the current stall is part of a stutter. Lasting symptoms are left to the gauges,
// which notice a recovery sooner.
func (d *Detector) judgeStall(s State, length time.Duration) {
	if d.slow.tripped || s.Snapshotting || s.Loading {
		return
	}
	worse := length > d.othersSpeed(s).allowance(d.unit/8) && d.stallsMore(s)
	severe := length > d.unit && d.vitals.Stalled > stallLimit*d.unit
	if worse || severe {
		d.stutterUntil = s.Now + stallMemory*d.unit
	}
}

// stallsMore reports whether this node has stalled for much longer than the other voters.
func (d *Detector) stallsMore(s State) bool {
	own, others := d.vitals.Stalled, d.othersSpeed(s)
	return others.known && own-others.stalled > stallExcess*d.unit && own/slowerBy > others.stalled
}

// othersHaveTried reports whether all other voters rest after a handover for the same cause.
func (d *Detector) othersHaveTried(s State) bool {
	cause := d.stalls.largest()
	untried := func(id uint64) bool { return id != d.id && (d.reports[id].Resting != cause || d.Behind(id)) }
	return !slices.ContainsFunc(s.Members.Voters, untried)
}

// MustEscapeStutter reports whether a leader should hand over now. It does so between two stalls, when a planned
// transfer loses no request.
func (d *Detector) MustEscapeStutter(s State) bool {
	betweenStalls := s.Now > d.stalledAt && s.WriteAge < d.heartbeat
	return s.Now < d.stutterUntil && !d.loadStutters && betweenStalls && d.stallsMore(s)
}

// MayRelieveStutter reports whether a voter, which may be 0, should replace this stuttering leader. One that rests
// should not, so that random stalls cannot keep the leadership moving.
func (d *Detector) MayRelieveStutter(id uint64) bool { return id != 0 && d.Handicap(id) == 0 }

// StallRank orders successors by their stalls, and ignores small differences. Lower is better. It avoids a node that
// stutters, but does not report that yet.
func (d *Detector) StallRank(id uint64) int64 { return int64(d.reports[id].Stalled / d.unit) }
