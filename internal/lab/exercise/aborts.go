package exercise

import (
	"math/rand/v2"
	"time"

	"weensydb/machine"
)

const (
	coordinator machine.NodeID = "1"
	timeToVote                 = 4 * ms // from begin, until the coordinator has a vote
)

// commitUnseenAbort directs a run in which one worker votes, and the other aborts without the
// coordinator's knowledge. That worker is then asked for its vote, and must not say yes.
func commitUnseenAbort(r *run, random *rand.Rand) {
	commitRun(r, random)
	d := newDirector(r)
	workers := random.Perm(2)
	aborter, voter := r.Nodes[1+workers[0]], r.Nodes[1+workers[1]]

	var begin time.Duration
	switch random.IntN(3) {
	case 0:
		begin = d.beginBeforeTimeout(aborter, voter)
	case 1:
		begin = d.beginBeforeTimeout(voter, aborter) // which may then ask the aborter for the decision
	}

	asked := random.IntN(3) == 0 // so that its program can say no
	d.advance(begin+timeToVote-ms, func(r route) bool {
		return r.from == aborter || !asked && r.to == aborter
	})
	unseen := func(r route) bool {
		return r.from == aborter || r.to == coordinator || r.from == coordinator && r.to == aborter
	}
	awaitAbort := func() {
		d.advanceUntil(r.Calm-ms, unseen, func() bool { return d.hasNotified(aborter, "abort") })
	}
	askAgain := func() {
		for i := range d.sent {
			if m := &d.sent[i]; m.from == coordinator && m.to == aborter {
				d.deliver(m)
			}
		}
	}

	if random.IntN(3) == 0 { // it aborts while its program prepares
		d.advance(d.timeAfter(awaitAbort)-ms/2, unseen)
		askAgain()
		awaitAbort()
		return
	}
	awaitAbort()
	if random.IntN(4) > 0 {
		d.advance(d.crash(aborter, instant), unseen)
	}
	askAgain()
}

// beginBeforeTimeout keeps the coordinator and one worker down until the other worker is about to
// time out, so that its timeout comes first however long it is. It returns the time of begin.
func (d *director) beginBeforeTimeout(first, other machine.NodeID) time.Duration {
	timeout := d.timeAfter(func() {
		d.crash(coordinator, d.run.End)
		d.crash(other, d.run.End)
		d.advance(0, nothing)
		d.advanceSteps(first, 1, nothing)
	})
	downtime := max(ms, timeout-timeToVote)
	d.crash(coordinator, downtime)
	return d.crash(other, downtime)
}
