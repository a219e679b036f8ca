package lab

import (
	"slices"

	"weensydb/internal/lab/raftsim"
	"weensydb/internal/lab/shardsim"
	"weensydb/internal/lab/threads"
	"weensydb/sim"
)

// Protocol is what all scenarios of a protocol have in common.
type Protocol struct {
	Name      string // short, such as "two-phase-commit"
	Title     string
	Leases    bool // its nodes look at their clocks
	Facts     []Fact
	Scenarios []Scenario

	ExploreWarning string // what to know before exploring one of its scenarios; may be empty

	// Result says in a sentence what the nodes have agreed on, which may be nothing although all invariants
	// hold. It may be nil.
	Result func(*sim.World) string
}

// Fact is one thing to know of a protocol.
type Fact struct{ Name, Text string }

// Scenario is a protocol in a world, and what can be seen there.
type Scenario struct {
	Name   string // short, such as "two-phase-commit/fault-free"
	Line   string // what it is
	Lesson string // what happens, and why
	Faults string // a script: with it, and seed 1, one sees it happen
	World  *sim.Scenario

	Unexplorable string // why an exploration is impossible or would prove nothing; empty if it is useful

	Protocol *Protocol // that it belongs to
}

// Reasons for Scenario.Unexplorable.
const (
	dependsOnTiming = "its result depends on how long transmissions take, and an exploration ignores time"
	seededTraitors  = "the seed chooses its traitors and their lies, and an exploration does not vary the seed"
	realTable       = "its server runs WeensyDB's real Table, whose state cannot be copied"
	realReplicas    = "its nodes run the real cluster code and storage, whose state cannot be copied"
)

// Outcome is what a scenario comes to, and has to come to.
type Outcome string

// The outcomes. One cannot have both safety and progress in every world: a protocol
// that is red has given up the one, a protocol that is blocked the other.
const (
	Green   Outcome = "green"   // all invariants hold
	Blocked Outcome = "blocked" // nothing bad happens, but something good never does
	Red     Outcome = "red"     // something bad happens
)

// Outcome returns what the scenario declares.
func (s *Scenario) Outcome() Outcome { return outcome(s.World.Expect) }

// outcome returns what it means that this invariant does not hold.
func outcome(invariant string) Outcome {
	switch {
	case invariant == "":
		return Green
	case slices.Contains(liveness, invariant):
		return Blocked
	}
	return Red
}

// liveness names the invariants whose violation blocks a run.
var liveness = []string{
	progress, elects, decision, proposersDecide, callsReturn, timeoutsEnd, allReplied, raftsim.Recovery,
	threads.Progress, accessesEnd, attackHappens, loyalDecide, requestsDecide,
	datagramsArrive, packetsLeave, streamCompletes, sharesConverge, getCompletes, connects, shardsim.Settled,
	"an end", // of the simulator, when a run is still busy after its maximum number of steps
}

// Verdict is what a run has come to.
type Verdict struct {
	Outcome
	Why string // the invariant, and how it does not hold
}

// Judge returns the Verdict on a run that has ended like this; nil: well.
func Judge(f *sim.Failure) Verdict {
	if f == nil {
		return Verdict{Green, "all invariants hold"}
	}
	return Verdict{outcome(f.Invariant), f.Invariant + ": " + f.Reason}
}

// String returns the verdict as a line.
func (v Verdict) String() string { return string(v.Outcome) + ": " + v.Why }
