package exercise

import (
	"math/rand/v2"
	"slices"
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
	if random.IntN(3) == 0 {
		d.abortOnQuestion(aborter, voter, random)
	} else {
		d.abortInIsolation(aborter, voter, random)
	}
}

// abortOnQuestion lets the voter ask for the decision before the aborter has a request to vote. An
// aborter that answers with abort is bound by that answer.
func (d *director) abortOnQuestion(aborter, voter machine.NodeID, random *rand.Rand) {
	toAborter := func(r route) bool { return r.to == aborter }
	toCoordinator := func(r route) bool { return r.to == coordinator }
	toEither := func(r route) bool { return toAborter(r) || toCoordinator(r) }

	var begin time.Duration
	if random.IntN(3) == 0 {
		begin = d.beginBeforeTimeout(voter, aborter)
	}
	isDown := begin == 0 && random.IntN(2) == 0 // until the question, so that it does not time out
	if isDown {
		d.crash(aborter, d.run.End)
	}
	d.advance(begin+timeToVote-ms, toAborter)
	if random.IntN(2) == 0 { // it may ask at once after a restart
		d.crash(voter, instant)
	}

	before := len(d.sent)
	d.advanceUntil(d.now+longestTimeout, toEither, func() bool {
		return slices.ContainsFunc(d.sent[before:], func(m sending) bool { return m.from == voter && m.to == aborter })
	})
	if isDown {
		d.run.script[0].For = d.now + instant
	}
	d.deliverAll(voter, aborter)
	d.advance(d.now+latency, toCoordinator)
	if random.IntN(2) == 0 {
		d.advance(d.crash(aborter, instant), toCoordinator)
	}
	d.deliverAll(coordinator, aborter)
}

// abortInIsolation loses the aborter's messages until it has aborted.
func (d *director) abortInIsolation(aborter, voter machine.NodeID, random *rand.Rand) {
	var begin time.Duration
	if random.IntN(2) == 0 {
		begin = d.beginBeforeTimeout(aborter, voter)
	}

	asked := random.IntN(3) == 0 // so that its program can say no
	d.advance(begin+timeToVote-ms, func(r route) bool {
		return r.from == aborter || !asked && r.to == aborter
	})
	unseen := func(r route) bool {
		return r.from == aborter || r.to == coordinator || r.from == coordinator && r.to == aborter
	}
	awaitAbort := func() {
		d.advanceUntil(d.run.Calm-ms, unseen, func() bool { return d.hasNotified(aborter, "abort") })
	}

	if random.IntN(3) == 0 { // it aborts while its program prepares
		d.advance(d.timeAfter(awaitAbort)-ms/2, unseen)
		d.deliverAll(coordinator, aborter)
		awaitAbort()
		return
	}
	awaitAbort()
	if random.IntN(4) > 0 {
		d.advance(d.crash(aborter, instant), unseen)
	}
	d.deliverAll(coordinator, aborter)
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
