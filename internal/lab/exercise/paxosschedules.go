package exercise

import (
	"math/rand/v2"

	"weensydb/machine"
)

// paxosOldBallots plays one of the schedules below, each of which makes a kind of mistake decide two
// values. X, Y and Z are the nodes in a random order.
func paxosOldBallots(r *run, random *rand.Rand) {
	schedules := []func(b *ballots, x, y, z machine.NodeID){
		oldPromise, oldAcceptance, duplicateReply, reusedBallot, repliesAfterRestart,
		acceptWithoutPrepare, brokenPromise, highestBallot, forgottenValue, changedValue, anyBallots,
	}
	b := newBallots(r, random)
	x, y, z := b.roles()
	schedules[random.IntN(len(schedules))](b, x, y, z)
	b.finish()
}

// Z's promise for the first ballot of X must not count for a later one.
func oldPromise(b *ballots, x, y, z machine.NodeID) {
	b.prepare(x, z)
	b.maybe(func() { b.pass(promise, z, x) })
	b.decide(y, z)
	b.maybe(func() { b.restart(x) })
	b.prepare(x, x, z)
	b.pass(promise, x, x)
	b.passOldest(promise, z, x)
	b.write(x, x, z)
}

// Z's acceptance of the first ballot of X must not count for a later one. Nor do two promises with
// the same value from different ballots decide it.
func oldAcceptance(b *ballots, x, y, z machine.NodeID) {
	overtake(b, x, y, z)
	b.write(y, y)
	b.pass(accept, x, z)
	b.maybe(func() { b.pass(accepted, z, x) })
	b.lead(x, x, z)
	b.write(x, x)
	b.passOldest(accepted, z, x)
	b.maybe(func() { b.lead(x, x, z) })
	b.decide(z, y)
}

// Two replies from one acceptor are no majority.
func duplicateReply(b *ballots, x, y, z machine.NodeID) {
	if b.random.IntN(2) == 0 {
		b.decide(y, z)
		b.prepare(x, x, z)
		b.pass(promise, x, x)
		b.pass(promise, x, x)
		b.write(x, x, z)
		return
	}
	b.lead(x, x, z)
	b.write(x, x)
	b.pass(accepted, x, x)
	b.decide(y, z)
}

// X restarts, and must not send a second value with a ballot that it has used.
func reusedBallot(b *ballots, x, y, z machine.NodeID) {
	b.maybe(func() { // X will write to its log for a lower ballot
		b.lead(y, y, z)
		b.begin(x)
	})
	b.lead(x, y, z)
	b.write(x, z)
	b.passOldest([]int{prepare, accept}[b.random.IntN(2)], y, x)
	b.restart(x)
	b.decide(x, y)
	b.decide(z, y)
}

// X restarts, and the replies to its first ballot arrive again.
func repliesAfterRestart(b *ballots, x, y, z machine.NodeID) {
	b.lead(x, y, z)
	b.write(x, y, z)
	b.restart(x)
	b.maybe(func() { b.begin(x) })
	phase := []int{promise, promise, accepted}[b.random.IntN(3)]
	b.passOldest(phase, y, x)
	b.passOldest(phase, z, x)
	b.write(x, y, z)
}

// Z accepts the ballot of Y without its PREPARE, and must then refuse an older ACCEPT.
func acceptWithoutPrepare(b *ballots, x, y, z machine.NodeID) {
	overtake(b, x, y, z)
	b.write(y, y, z)
	b.maybe(func() { b.restart(z) })
	b.passOldest(accept, x, z)
	b.decide(z, x)
}

// Z must keep its promise to Y after a ballot of its own, a restart or an older PREPARE.
func brokenPromise(b *ballots, x, y, z machine.NodeID) {
	b.lead(x, x, z)
	b.write(x, x)
	b.lead(y, y, z)
	b.maybe(func() { b.begin(z) })
	b.maybe(func() { b.restart(z) })
	b.maybe(func() { b.passOldest(prepare, x, z) })
	b.write(x, z)
	b.write(y, y, z)
}

// The value of the highest ballot wins, whichever promise arrives first.
func highestBallot(b *ballots, x, y, z machine.NodeID) {
	b.lead(x, x, z)
	b.write(x, x)
	b.decide(y, z)
	b.maybe(func() { b.restart(z) })
	b.maybe(func() { b.restart(x) })
	b.decide(b.shuffled(x, z))
}

// Z must remember a value, whatever it logs afterwards. X must adopt it in each ballot.
func forgottenValue(b *ballots, x, y, z machine.NodeID) {
	b.decide(y, z)
	b.maybe(func() { b.lead(x, x, z) })
	b.maybe(func() { b.begin(z) })
	b.restart(z)
	b.decide(x, z)
}

// Z must remember its promise and its value while Y is down for a long time.
func expiredPromise(b *ballots, x, y, z machine.NodeID) {
	b.begin(y) // so that the first ballot of X is lower
	b.lead(y, y, z)
	b.write(y, y)
	b.maybe(func() { b.write(y, z) })
	b.advance(b.crash(y, outage), nothing)
	b.decide(x, z)
	b.decide(y, z)
}

// A promise or a command that arrives in the second phase must not change the value.
func changedValue(b *ballots, x, y, z machine.NodeID) {
	b.lead(x, x, z)
	b.write(x, x)
	b.prepare(y, x, y, z)
	b.pass(promise, y, y)
	b.pass(promise, z, y)
	b.pass(accept, y, y)
	b.pass(accept, y, z)
	b.maybe(func() { b.pass(promise, x, y) })
	b.maybe(func() { b.propose(y) })
	b.pass(accepted, y, y)
	b.pass(accepted, z, y)
	b.maybe(func() { b.write(y, x, y) })
	b.decide(b.shuffled(x, z))
}

// For other mistakes: ballots with random majorities, between which nodes restart and earlier
// messages arrive.
func anyBallots(b *ballots, x, y, z machine.NodeID) {
	for range 2 + b.random.IntN(2) {
		b.lead(x, y, []machine.NodeID{x, x, z}[b.random.IntN(3)])
		b.disturb()
		b.write(x, [][]machine.NodeID{{x}, {y}, {z}, {x, y}, {x, z}, {y, z}}[b.random.IntN(6)]...)
		b.disturb()
		x, y, z = b.roles()
	}
	b.decide(x, y)
}

// disturb may restart a node, or deliver earlier messages.
func (b *ballots) disturb() {
	switch id, _, _ := b.roles(); b.random.IntN(4) {
	case 0:
		b.restart(id)
	case 1:
		for i, m := range b.sent {
			if m.to == id && b.random.IntN(2) == 0 {
				b.passAt(i)
			}
		}
	}
}

// overtake lets the ballot of Y overtake that of X, whose ACCEPT has reached no other node.
func overtake(b *ballots, x, y, z machine.NodeID) {
	if b.random.IntN(2) == 0 {
		b.lead(x, x, z)
		b.lead(y, y, x)
		return
	}
	// A proposer that calls its own acceptor accepts its ballot at once, unless it has promised Y's.
	b.prepare(x, x, z)
	b.pass(promise, x, x)
	b.lead(y, y, x)
	b.pass(promise, z, x)
}
