package replica

import (
	"cmp"
	"time"
)

// A lagTimer measures how long a node takes to reach an index that keeps advancing. Under continuous writes,
// a slow node is never at the newest index, even if it keeps up.
type lagTimer struct {
	target uint64
	since  time.Duration // when target was the newest index
	steady time.Duration // for how long the node has reached each target within maxLag
}

// update takes the index that the node has reached, and returns its lag.
func (l *lagTimer) update(reached, newest uint64, now time.Duration) time.Duration {
	if reached >= l.target {
		l.target, l.since = newest, now
	}
	return now - l.since
}

// tickLag updates a timer for keepsUp.
func (r *Replica) tickLag(l *lagTimer, reached, newest uint64) {
	switch waited := r.now - l.since; {
	case l.target == 0, waited > r.maxLag():
		l.steady = 0
	case reached >= l.target:
		l.steady += waited
	}
	l.update(reached, newest, r.now)
}

// keepsUp reports whether a node has stayed within maxLag for longer than that.
func (r *Replica) keepsUp(l *lagTimer) bool { return l != nil && l.steady > r.maxLag() }

func (r *Replica) maxLag() time.Duration { return stallTimeouts * r.limpUnit() }

// tickOwnLag compares the Table with the commit index that the leader reports.
func (r *Replica) tickOwnLag() {
	if r.rebuilding || !r.reporting(r.leader) {
		r.applyLag = lagTimer{}
		return
	}
	r.tickLag(&r.applyLag, r.cursor.Index, r.peer(r.leader).Commit)
}

// tickLearnerLags runs on the leader.
func (r *Replica) tickLearnerLags() {
	learners := r.members().Learners
	if len(learners) == 0 {
		clear(r.lead.learnerLags)
		return
	}
	progress := r.progress()
	for _, id := range learners {
		if r.lead.learnerLags[id] == nil {
			r.lead.learnerLags[id] = new(lagTimer)
		}
		r.tickLag(r.lead.learnerLags[id], progress[id].Match, r.committed)
	}
}

// A backlogTimer measures group.Vitals.Backlog.
type backlogTimer struct {
	lagTimer
	previous time.Duration // what the last target took
}

// measureBacklog runs at each tick. A node that is loading reports that it is busy instead.
func (r *Replica) measureBacklog() time.Duration {
	b, applied := &r.limp.backlog, r.cursor.Index
	if r.rebuilding || applied >= r.committed {
		*b = backlogTimer{}
		return 0
	}
	if b.target != 0 && applied >= b.target {
		b.previous = r.now - b.since
	}
	return max(b.previous, b.update(applied, r.committed, r.now))
}

// maxBacklog is the longest that a successor should have. It serves nobody until it has applied its log.
func (r *Replica) maxBacklog() time.Duration { return r.limpUnit() }

// backlogRank orders successors by their backlogs, and ignores small differences. Lower is better. A node that
// reports none comes after those that are known to be current.
func (r *Replica) backlogRank(id uint64) int64 {
	step := r.maxBacklog() / 4
	return int64(cmp.Or(r.peer(id).Backlog, step) / step)
}
