package exercise

import (
	"math/rand/v2"
	"slices"

	"weensydb/machine"
	"weensydb/sim"
)

// The moves of a directed schedule for Paxos. A message is lost unless the schedule delivers it, so the
// schedule decides which acceptors take part in each phase of each ballot.

// The phases of a ballot, as indexes of their messages' names.
const (
	prepare = iota
	promise
	accept
	accepted
)

const (
	maxAttempts = 4        // of a proposer to reach a ballot that is high enough
	maxSchedule = 500 * ms // after which no ballot begins, so that retries do not count as a flood
)

// ballots directs a run of Paxos.
type ballots struct {
	*director
	random *rand.Rand
	names  [4]string
}

func newBallots(r *run, random *rand.Rand) *ballots {
	paxosRun(0)(r, random)
	r.fixedRandom = true
	names := messageNames(*r)
	return &ballots{newDirector(r), random, names}
}

// messageNames returns the names of the four messages: those of the task if the solution uses them,
// and otherwise the first four in a run with one proposer.
func messageNames(r run) [4]string {
	names := [4]string{"PREPARE", "PROMISE", "ACCEPT", "ACCEPTED"}
	r.Commands = nil
	r.command(ms, 1, "propose", 100)
	d := newDirector(&r)
	d.advance(10*ms, nothing)
	var used []string
	for _, m := range d.sent {
		if m.time >= ms && m.from != m.to && !slices.Contains(used, m.name) {
			used = append(used, m.name)
		}
	}
	lacksOne := slices.ContainsFunc(names[:], func(name string) bool { return !slices.Contains(used, name) })
	if lacksOne && len(used) >= len(names) {
		copy(names[:], used)
	}
	return names
}

// finish ends the run soon after the schedule. That leaves no time to check liveness.
func (b *ballots) finish() {
	b.run.End = b.now + 5*ms
	b.run.Invariants = slices.DeleteFunc(b.run.Invariants, func(i sim.Invariant) bool { return i.Finally != nil })
}

// holds reports whether a message waits for the schedule. A node may tell itself the decision.
func (b *ballots) holds(r route) bool {
	return r.from != r.to || slices.Contains(b.names[:], r.name)
}

// roles returns the nodes in a random order.
func (b *ballots) roles() (x, y, z machine.NodeID) {
	order := b.random.Perm(3)
	return b.run.Nodes[order[0]], b.run.Nodes[order[1]], b.run.Nodes[order[2]]
}

// shuffled returns two nodes in a random order.
func (b *ballots) shuffled(x, y machine.NodeID) (first, second machine.NodeID) {
	if b.random.IntN(2) == 0 {
		return y, x
	}
	return x, y
}

func (b *ballots) maybe(do func()) {
	if b.random.IntN(2) == 0 {
		do()
	}
}

// decide plays a whole ballot of a proposer with one other acceptor.
func (b *ballots) decide(proposer, other machine.NodeID) {
	b.lead(proposer, proposer, other)
	b.write(proposer, proposer, other)
}

// lead plays the first phase of a new ballot with two acceptors.
func (b *ballots) lead(proposer, first, second machine.NodeID) {
	b.prepare(proposer, first, second)
	first, second = b.shuffled(first, second)
	b.pass(promise, first, proposer)
	b.pass(promise, second, proposer)
}

// prepare lets a proposer begin ballots until the acceptors promise one. The promises are held back.
func (b *ballots) prepare(proposer machine.NodeID, acceptors ...machine.NodeID) {
	for range maxAttempts {
		if !b.begin(proposer) {
			return
		}
		promised := true
		for _, acceptor := range acceptors {
			before := len(b.sent)
			if b.pass(prepare, proposer, acceptor) && b.latest(promise, acceptor, proposer) < before {
				promised = false
				b.passOthers(before, acceptor, proposer) // a refusal may name a higher ballot
			}
		}
		if promised {
			return
		}
	}
}

// begin advances until a proposer sends PREPARE, after a command or a timeout. It reports whether
// that happened: a node that knows the decision may not propose any more.
func (b *ballots) begin(proposer machine.NodeID) bool {
	before := len(b.sent)
	begun := func() bool {
		return slices.ContainsFunc(b.sent[before:], func(m sending) bool { return m.from == proposer && m.name == b.names[prepare] })
	}
	isProposing := slices.ContainsFunc(b.run.Commands, func(c sim.Command) bool {
		return c.Node == proposer && !crashedSince(b.world, proposer, c.After)
	})
	if !isProposing || b.random.IntN(2) == 0 {
		b.propose(proposer)
	}
	if b.now < maxSchedule || b.run.hasOutage {
		b.advanceUntil(b.now+2*longestTimeout, b.holds, begun)
	}
	return begun()
}

// write plays the second phase of the proposer's latest ballot with some acceptors.
func (b *ballots) write(proposer machine.NodeID, acceptors ...machine.NodeID) {
	before := len(b.sent)
	for _, acceptor := range acceptors {
		b.pass(accept, proposer, acceptor)
	}
	for _, acceptor := range acceptors {
		if i := b.latest(accepted, acceptor, proposer); i >= before {
			b.passAt(i)
		}
	}
}

// propose gives a node a value that no other command has.
func (b *ballots) propose(id machine.NodeID) {
	// A solution may compare values by mistake, so later ones are not always greater.
	value := 100*(1+b.random.IntN(2)) + len(b.run.Commands)
	b.run.command(b.now+instant, number(id), "propose", value)
	b.advance(b.now+instant, b.holds)
}

func (b *ballots) restart(id machine.NodeID) { b.advance(b.crash(id, instant), b.holds) }

// pass delivers the latest message of a phase on a link, and reports whether there is one.
func (b *ballots) pass(phase int, from, to machine.NodeID) bool {
	return b.passAt(b.latest(phase, from, to))
}

// passOldest delivers the first message of a phase on a link.
func (b *ballots) passOldest(phase int, from, to machine.NodeID) {
	b.passAt(slices.IndexFunc(b.sent, func(m sending) bool { return m.route == route{from, to, b.names[phase]} }))
}

// passOthers delivers the messages on a link, from an index of sent on, that belong to no phase.
func (b *ballots) passOthers(first int, from, to machine.NodeID) {
	for i, m := range b.sent[first:] {
		if m.from == from && m.to == to && !slices.Contains(b.names[:], m.name) {
			b.passAt(first + i)
		}
	}
}

// passAt delivers the message with an index in sent, and reports whether it could.
func (b *ballots) passAt(i int) bool {
	if i < 0 {
		return false
	}
	arrival, ok := b.deliver(&b.sent[i])
	if ok {
		b.advance(arrival, b.holds)
	}
	return ok
}

// latest returns the index in sent of the latest message of a phase on a link, or -1.
func (b *ballots) latest(phase int, from, to machine.NodeID) int {
	return b.latestOn(route{from, to, b.names[phase]})
}
