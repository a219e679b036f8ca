package replica

import "time"

// A disk stutters if its stalls are frequent, but each is too short for the gauges of limp.go. Every node adds up
// its stalls and reports the sum. Stalls that all disks have then cancel out, even if they come at different times.

// Times, in units of limpUnit.
const (
	stallMemory = 30 // the time constant with which the sum decays, and how long a stutter is reported
	stallExcess = 3  // by which the sum must exceed that of the others: a tenth of the time
	stallLimit  = 6  // a sum that is reported even if the others have it too
)

// stutterState belongs to group.Vitals.Stalled.
type stutterState struct {
	countedUntil time.Duration
	reportUntil  time.Duration
}

// countStall updates the sum at a tick. The disk is not to blame for a pause of the process. Nor is it for the load
// of a leader's snapshot, which a handover would cancel.
func (r *Replica) countStall(passed, late time.Duration) {
	l, unit := &r.limp, r.limpUnit()
	kept := 1 - float64(passed)/float64(stallMemory*unit)
	l.vitals.Stalled = max(time.Duration(float64(l.vitals.Stalled)*kept), 1)
	age := r.writeAge()
	if age <= unit/4 {
		return
	}
	paused := late > unit/4
	ownLoad := r.leading() && r.snapshots.phase != idle
	if !paused && !ownLoad {
		l.vitals.Stalled += min(age, r.now-l.stutter.countedUntil)
		r.judgeStall(age)
	}
	l.stutter.countedUntil = r.now
}

// judgeStall decides whether the current stall is part of a stutter. Lasting symptoms are left to the gauges,
// which notice a recovery sooner.
func (r *Replica) judgeStall(age time.Duration) {
	l, unit := &r.limp, r.limpUnit()
	if l.slow.tripped || r.snapshots.phase != idle {
		return
	}
	worse := age > r.othersSpeed().allowance(unit/4) && r.stallsMore()
	severe := age > unit && l.vitals.Stalled > stallLimit*unit
	if worse || severe {
		l.stutter.reportUntil = r.now + stallMemory*unit
	}
}

// stallsMore reports whether this node's disk has stalled for much longer than those of the other voters.
func (r *Replica) stallsMore() bool {
	own, others := r.limp.vitals.Stalled, r.othersSpeed()
	return others.known && own-others.stalled > stallExcess*r.limpUnit() && own/slowerBy > others.stalled
}

func (r *Replica) stuttering() bool { return r.now < r.limp.stutter.reportUntil }

// mustEscapeStutter reports whether a leader should hand over now. It does so between two stalls, when a planned
// transfer loses no request. It spares a node that rests, so that random stalls cannot keep the leadership moving.
func (r *Replica) mustEscapeStutter() bool {
	betweenStalls := r.writeAge() < r.heartbeat()
	if !r.stuttering() || !betweenStalls || !r.stallsMore() {
		return false
	}
	next := r.successor(0)
	return next != 0 && r.handicap(next) == 0
}
