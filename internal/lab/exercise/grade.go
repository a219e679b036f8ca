package exercise

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"weensydb/machine"
	"weensydb/sim"
	"weensydb/trace"
)

// DefaultRuns is the number of runs in each stage that the command plays by default.
const DefaultRuns = 1000

const (
	maxSteps    = 3000 // events of a run, and its messages
	maxNotices  = 300  // of a run, and the records in a node's log
	maxFailures = 5    // that are reduced to find the smallest
	furtherRuns = 100  // in which to look for them, after the first

	maxRunSize  = 64 << 20                        // bytes of all replies in a run
	wellBehaved = "the program follows the rules" // the invariant that a Problem violates
)

// A Stage is the result of one kind of run.
type Stage struct {
	Name   string `json:"name"`
	Result string `json:"result"` // "passed", "failed" or "not run"
	Runs   int    `json:"-"`      // that were played
}

// Grade plays runs seeded runs of each stage (but see outageCost), and reports each stage as it ends.
// It returns the problem in the first stage that fails, or nil. If ctx ends, the solution is too slow.
func (e *Exercise) Grade(ctx context.Context, program Program, runs int, report func(Stage)) (p *Problem) {
	g := grader{solution: solution{ctx: ctx, exercise: e, program: program}}
	defer g.stop()
	for _, s := range e.stages {
		result := "not run"
		g.played = 0
		if p == nil {
			if p = g.grade(s, runs); ctx.Err() != nil {
				p = problem(TooSlow, "grading did not end in time; raise --time-limit or lower --runs")
			}
			if result = "passed"; p != nil {
				result = "failed"
			}
		}
		report(Stage{s.name, result, g.played})
	}
	return p
}

type grader struct {
	solution
	latest *Problem // of the latest run that violated wellBehaved
	played int      // runs of the current stage
}

// A failure is a run that violates an invariant.
type failure struct {
	*sim.Failure
	run *run
}

func (g *grader) grade(s stage, runs int) *Problem {
	g.reset()
	var failures []failure
	for seed := 1; seed <= runs && len(failures) < maxFailures && g.ctx.Err() == nil; seed++ {
		f := g.play(s, uint64(seed))
		g.played++
		if f.run.hasOutage {
			runs = max(runs-(outageCost-1), DefaultRuns/outageCost) // always enough for all outageCases
		}
		if f.Failure == nil {
			continue
		}
		if f.reduce(); f.Invariant == wellBehaved {
			return g.explain(f)
		}
		runs = min(runs, seed+furtherRuns)
		if failures = append(failures, f); g.problems > 0 || g.exercise.firstFailure {
			break
		}
	}
	if p := g.checkDeterminism(); p != nil || len(failures) == 0 {
		return p
	}
	return g.explain(slices.MinFunc(failures, func(a, b failure) int {
		return cmp.Or(len(a.Script)-len(b.Script), a.Steps-b.Steps)
	}))
}

func (g *grader) play(s stage, seed uint64) failure {
	r := &run{seed: seed, hasOutage: s.name == outageStage, outageCase: int(seed - 1), Scenario: sim.Scenario{
		Title: g.exercise.Title + ": " + s.name, Faults: s.faults, Calm: 50 * ms, End: 500 * ms,
		DescribeRecord: describeRecord,
	}}
	r.New = func(id machine.NodeID) machine.Machine {
		return &node{solution: &g.solution, id: id, fixedRandom: r.fixedRandom, state: "{}"}
	}
	for i := range g.exercise.nodes {
		r.Nodes = append(r.Nodes, nodeID(i+1))
	}
	s.setUp(r, rand.New(rand.NewPCG(seed, 1)))
	r.Invariants = append(g.rules(r), r.Invariants...)
	w := sim.NewWorld(&r.Scenario)
	if r.script != nil {
		return failure{w.Replay(seed, r.script, nil), r}
	}
	return failure{w.Run(seed), r}
}

// rules returns the invariants of every exercise.
func (g *grader) rules(r *run) []sim.Invariant {
	maxSteps, maxNotices := maxSteps, maxNotices
	if r.hasOutage {
		maxSteps, maxNotices = outageLimits*maxSteps, outageLimits*maxNotices
	}
	violate := func(p *Problem) error {
		if p == nil {
			return nil
		}
		g.latest = p
		return errors.New(p.String())
	}
	return []sim.Invariant{
		// Under its own name, so that reduce does not take such a run for the same failure.
		{Name: "the run is complete", Step: eachStep(func(n *node) error {
			if n.problem == unasked {
				return errors.New(unasked.Reason)
			}
			return g.ctx.Err()
		})},
		{
			Name: wellBehaved,
			Step: eachStep(func(n *node) error { return violate(n.problem) }),
			Always: eachNode(func(w *sim.World, n *node) error {
				if t := w.Tally(); max(t.Steps, t.Messages) > maxSteps {
					return violate(problem(Floods, "more than %d events or messages in %v; look for an endless exchange or a very short timer", maxSteps, w.Now()))
				} else if len(w.History()) > maxNotices {
					return violate(problem(Floods, "more than %d notices in %v; do not keep reporting what has not changed", maxNotices, w.Now()))
				} else if len(w.Log(n.id)) > maxNotices {
					return violate(problem(Floods, "node %s persisted more than %d records in %v; look for endless retries", n.id, maxNotices, w.Now()))
				}
				return nil
			}),
		},
		{Name: wellBehaved, Always: func(w *sim.World) error { // also while no node is up
			if g.isRunTooLarge(w.Tally().Steps) {
				const advice = "keep states, records and messages small"
				return violate(problem(Floods, "more than %d MiB of replies in %v; %s", maxRunSize>>20, w.Now(), advice))
			}
			return nil
		}},
	}
}

// reduce removes the faults and commands that the failure does not need.
func (f *failure) reduce() {
	w := sim.NewWorld(&f.run.Scenario)
	f.Failure = w.Shrink(f.Failure)
	for i := len(f.run.Commands) - 1; i >= f.run.promised; i-- {
		all := f.run.Commands
		f.run.Commands = slices.Delete(slices.Clone(all), i, i+1)
		if fewer := w.Replay(f.Seed, f.Script, nil); fewer != nil && fewer.Invariant == f.Invariant {
			f.Failure = w.Shrink(fewer)
		} else {
			f.run.Commands = all
		}
	}
}

// explain records the run of a failure. A violation of the exercise's invariants is played by a new
// process, so that its standard error is that of this run alone.
func (g *grader) explain(f failure) *Problem {
	if f.Invariant != wellBehaved {
		g.reset()
		g.size = maxRemembered // the program sees every event
	}
	run, again := f.run.Trace(f.Seed, f.Script)
	if again == nil || again.Invariant != f.Invariant {
		return problem(NotDeterministic, "a failing run did not repeat; %s", determinismHint)
	}
	p := g.latest
	if f.Invariant != wellBehaved {
		p = &Problem{Verdict: Red, Reason: again.Invariant + ": " + again.Reason, Stderr: g.stop()}
		p.Cause = likelyCause(g.exercise.causes, f.Invariant, newEvidence(f.run, run.Events))
		if slices.ContainsFunc(f.run.Invariants, func(i sim.Invariant) bool { return i.Name == f.Invariant && i.Finally != nil }) {
			p.Verdict, run.Events[len(run.Events)-1].Kind = Blocked, trace.Blocked
		}
	}
	if f.run.hasOutage {
		hideRetries(run.Events)
	}
	if p.Verdict != DoesNotStart {
		p.Run = &run
	}
	return p
}
