package limp

import "time"

// A disk stutters if its stalls are frequent, but each is too short for the gauges. Every node adds up its stalls
// and reports the sum. Stalls that all disks have then cancel out, even if they come at different times.

// Times, in multiples of Detector.unit.
const (
	stallMemory = 30 // the time constant with which the sum decays, and how long a stutter is reported
	stallExcess = 3  // by which the sum must exceed that of the others: a tenth of the time
	stallLimit  = 6  // a sum that is reported even if the others have it too
)

// countStall updates the sum at a tick. The disk is not to blame for a pause of the process. Nor is it for the load
// of a leader's snapshot, which a handover would cancel.
func (d *Detector) countStall(s State, passed, late time.Duration) {
	kept := 1 - float64(passed)/float64(stallMemory*d.unit)
	d.vitals.Stalled = max(time.Duration(float64(d.vitals.Stalled)*kept), 1)
	if s.WriteAge <= d.unit/4 {
		return
	}
	paused := late > d.unit/4
	ownLoad := s.Leading && s.Snapshotting
	if !paused && !ownLoad {
		d.vitals.Stalled += min(s.WriteAge, s.Now-d.stallCountedUntil)
		d.judgeStall(s)
	}
	d.stallCountedUntil = s.Now
}

// judgeStall decides whether the current stall is part of a stutter. Lasting symptoms are left to the gauges,
// which notice a recovery sooner.
func (d *Detector) judgeStall(s State) {
	if d.slow.tripped || s.Snapshotting {
		return
	}
	worse := s.WriteAge > d.othersSpeed(s).allowance(d.unit/4) && d.stallsMore(s)
	severe := s.WriteAge > d.unit && d.vitals.Stalled > stallLimit*d.unit
	if worse || severe {
		d.stutterUntil = s.Now + stallMemory*d.unit
	}
}

// stallsMore reports whether this node's disk has stalled for much longer than those of the other voters.
func (d *Detector) stallsMore(s State) bool {
	own, others := d.vitals.Stalled, d.othersSpeed(s)
	return others.known && own-others.stalled > stallExcess*d.unit && own/slowerBy > others.stalled
}

// MustEscapeStutter reports whether a leader should hand over now. It does so between two stalls, when a planned
// transfer loses no request.
func (d *Detector) MustEscapeStutter(s State) bool {
	betweenStalls := s.WriteAge < d.heartbeat
	return s.Now < d.stutterUntil && betweenStalls && d.stallsMore(s)
}

// MayRelieveStutter reports whether a voter, which may be 0, should replace this stuttering leader. One that rests
// should not, so that random stalls cannot keep the leadership moving.
func (d *Detector) MayRelieveStutter(id uint64) bool { return id != 0 && d.Handicap(id) == 0 }
