package sim

import (
	"context"
	"slices"
	"time"
)

// Exploration plays everything that can happen in a Scenario, in every order: what
// comes next may be any message on its way, the next timer of any node, or the next
// command of any program. Nothing is left to chance, and time means nothing: a
// message is as late as one likes, and a timer may run out as soon as it is set.
//
// Two equal states are gone on from once. That is why it ends, although there are
// far more orders than anybody could play.
//
// Each step is also tried on a clone with another Event.Rand. If that ever changes the result, each
// node's next value becomes part of the state. Only the values of seed 0 are explored; other
// random outcomes are for a Search.
type Exploration struct {
	Scenario *Scenario // of its Model, only Ordered and Synchronous apply
	Bounds
	// Clocks lets the nodes' clocks go on, for cores that look at them: up to the time of
	// each timer that runs out and each command. Messages then take no time, or as much as
	// passes meanwhile. Else the clocks stand still, and more states are equal.
	Clocks bool
	// From skips a start-up phase: the run is played without faults up to this time, and
	// explored from there. It requires Clocks.
	From   time.Duration
	Depth  int // of a run, in steps; 0: 1000
	States int // 0: 1,000,000
	// Progress is called now and then with what is known so far. May be nil.
	Progress func(Explored)
}

// Bounds are how many faults can happen in one run that is explored.
type Bounds struct {
	Crashes  int // after any effect of any step but a node's first; it restarts some time later
	Timeouts int // timers that run out
	Losses   int // messages that never arrive
	Repeats  int // messages that arrive twice
}

// Explored is what an Exploration has found.
type Explored struct {
	States   int      // different ones
	Steps    int      // taken to find them
	Deepest  int      // steps to the farthest
	Complete bool     // there are no more within the Bounds
	Failure  *Failure // by the shortest way, if Complete; or nil
	Took     time.Duration

	// Stalled says that no Invariant.Finally was called, although the scenario has one: every run
	// that ended had a timer pending, which Bounds.Timeouts did not allow to fire.
	Stalled bool
}

// exploration is an Exploration that goes on.
type exploration struct {
	Exploration
	ctx      context.Context
	found    Explored
	seen     map[uint64]int // by a hash of the state: how many steps away it is
	path     []choice
	withRand bool     // the states in seen include Event.Rand
	spare    []*World // that nobody needs any more
	finished bool     // some run has ended with nothing pending
	stalled  bool     // some run has ended with a timer pending
}

// Run explores until it knows every state, or the shortest way to a failure; or
// until it meets Depth or States, or ctx is done.
func (e Exploration) Run(ctx context.Context) Explored {
	if e.Scenario.Instance != nil {
		return Explored{Failure: &Failure{Title: e.Scenario.Title, Invariant: "explorable", Reason: "a scenario with an Instance cannot be cloned"}}
	}
	start := time.Now()
	probe := new(randProbe)
	found := e.run(ctx, probe)
	if probe.used { // states were merged without regard to it
		found = e.run(ctx, probe)
	}
	found.Took = time.Since(start)
	return found
}

// run explores once. It stops early if probe finds the first use of Event.Rand.
func (e Exploration) run(ctx context.Context, probe *randProbe) Explored {
	x := exploration{Exploration: e, ctx: ctx, seen: map[uint64]int{}, found: Explored{Complete: true}, withRand: probe.used}
	if x.Depth == 0 {
		x.Depth = 1000
	}
	if x.States == 0 {
		x.States = 1_000_000
	}
	w := NewWorld(e.Scenario)
	w.probe = probe
	w.explore(e, nil)
	x.arrive(w, e.Bounds)
	if f := x.found.Failure; f != nil {
		f.Path = w.follow(f.explored, nil)
	}
	x.found.Stalled = x.stalled && !x.finished && slices.ContainsFunc(e.Scenario.Invariants, func(i Invariant) bool { return i.Finally != nil })
	return x.found
}

// arrive looks at the state that the path has led to, and goes on from there in
// every way, unless a way that is no longer has led there before.
func (x *exploration) arrive(w *World, left Bounds) {
	if w.probe.used != x.withRand {
		return
	}
	if len(w.queue.heap) == 0 {
		x.finished = true
		w.guard(w.finish)
	}
	if w.failure != nil { // from now on only shorter ways count
		x.found.Failure, x.Depth = w.failure, len(x.path)-1
		w.failure.explored = &explored{x.Exploration, slices.Clone(x.path)}
		return
	}
	state := w.state(left)
	if steps, ok := x.seen[state]; ok && steps <= len(x.path) {
		return
	}
	if len(x.path) >= x.Depth || len(x.seen) >= x.States || x.ctx.Err() != nil {
		x.found.Complete = x.found.Complete && x.found.Failure != nil && len(x.seen) < x.States && x.ctx.Err() == nil
		return
	}
	x.seen[state] = len(x.path)
	x.found.Deepest = max(x.found.Deepest, len(x.path))
	if x.found.States = len(x.seen); x.Progress != nil && x.found.States%10000 == 0 {
		x.Progress(x.found)
	}
	choices := w.choices(left)
	x.stalled = x.stalled || len(choices) == 0 && len(w.queue.heap) > 0
	for _, c := range choices {
		x.try(w, left, c)
	}
}

// try makes a choice; and again, with a crash after each effect that it has.
func (x *exploration) try(w *World, left Bounds, c choice) {
	for ; c.crash == 0 || left.Crashes > 0 && c.how == happens; c.crash++ {
		next, rest := x.world(), left
		next.copyFrom(w)
		happened := next.choose(c, &rest)
		if happened {
			x.found.Steps++
			x.path = append(x.path, c)
			x.arrive(next, rest)
			x.path = x.path[:len(x.path)-1]
		}
		x.spare = append(x.spare, next)
		if !happened {
			return
		}
	}
}

func (x *exploration) world() *World {
	if n := len(x.spare) - 1; n >= 0 {
		w := x.spare[n]
		x.spare = x.spare[:n]
		return w
	}
	return NewWorld(x.Scenario)
}
