package limp

import (
	"cmp"
	"time"
)

// A lagTimer measures how long a node takes to reach an index that keeps advancing. Under continuous writes,
// a slow node is never at the newest index, even if it keeps up.
type lagTimer struct {
	target   uint64
	since    time.Duration // when target was the newest index
	previous time.Duration // what the last target took
	steady   time.Duration // for how long the node has reached each target within maxLag; see tickLag
}

// update takes the index that the node has reached, and returns its lag.
func (l *lagTimer) update(reached, newest uint64, now time.Duration) time.Duration {
	if l.target != 0 && reached >= l.target {
		l.previous = now - l.since
	}
	if reached >= l.target {
		l.target, l.since = newest, now
	}
	return now - l.since
}

// tickLag returns l after a tick, for KeepsUp.
func (d *Detector) tickLag(l lagTimer, reached, newest uint64, now time.Duration) lagTimer {
	switch waited := now - l.since; {
	case l.target == 0, waited > maxLag*d.unit:
		l.steady = 0
	case reached >= l.target:
		l.steady += waited
	}
	l.update(reached, newest, now)
	return l
}

// tickLags compares the Table with the commit index that the leader reports, and forgets former learners.
func (d *Detector) tickLags(s State) {
	if len(s.Members.Learners) == 0 {
		clear(d.learnerLags)
	}
	if s.Loading || !d.Reporting(s.Leader, s.Now) {
		d.applyLag = lagTimer{}
		return
	}
	d.applyLag = d.tickLag(d.applyLag, s.Applied, d.reports[s.Leader].Commit, s.Now)
}

// TickLearner takes the last entry that a learner has acknowledged. A leader calls it once per heartbeat interval.
func (d *Detector) TickLearner(s State, id, match uint64) {
	d.learnerLags[id] = d.tickLag(d.learnerLags[id], match, s.Committed, s.Now)
}

// KeepsUp reports whether this node's Table, or the log of a learner, has stayed within maxLag for longer than that.
func (d *Detector) KeepsUp(id uint64) bool {
	l := d.learnerLags[id]
	if id == d.id {
		l = d.applyLag
	}
	return l.steady > maxLag*d.unit
}

// measureBacklog returns group.Vitals.Backlog at a tick. A node that is loading reports that it is busy instead.
func (d *Detector) measureBacklog(s State) time.Duration {
	if s.Loading || s.Applied >= s.Committed {
		d.backlog = lagTimer{}
		return 0
	}
	lag := d.backlog.update(s.Applied, s.Committed, s.Now)
	return max(d.backlog.previous, lag)
}

// Behind reports whether a node, which may be this one, has too long a backlog for a successor. It would serve nobody
// until it has applied its log.
func (d *Detector) Behind(id uint64) bool {
	if id == d.id {
		return d.vitals.Backlog > d.unit
	}
	return d.reports[id].Backlog > d.unit
}

// BacklogRank orders successors by their backlogs, and ignores small differences. Lower is better. A node that
// reports none comes after those that are known to be current.
func (d *Detector) BacklogRank(id uint64) int64 {
	step := d.unit / 4
	return int64(cmp.Or(d.reports[id].Backlog, step) / step)
}
