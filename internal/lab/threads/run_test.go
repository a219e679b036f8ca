package threads

import (
	"context"
	"math"
	"runtime"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// wantNoThreads waits until no goroutine of a round is left.
func wantNoThreads(t *testing.T) {
	t.Helper()
	stacks := make([]byte, 1<<20)
	testutil.Eventually(t, "the goroutines exit", func() bool {
		return !strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), "runRound")
	})
}

// TestRun repeats each faulty program until it fails, and each correct one a few times.
func TestRun(t *testing.T) {
	eachExample(t, func(t *testing.T, e Example) {
		rounds := 20
		if e.Violates != "" {
			rounds = 1_000_000
		}
		r := e.New(Size{e.Large.Threads, 10}).Run(t.Context(), rounds)
		if r.Violation.Invariant != e.Violates || e.Violates == "" && (r.Rounds != rounds || r.Total == "") {
			t.Errorf("after %d rounds: %+v, want %q\n%v", r.Rounds, r.Violation, e.Violates, r)
		}
		wantNoThreads(t)
	})
}

// TestRunDeadlocks has programs that block in every schedule.
func TestRunDeadlocks(t *testing.T) {
	for want, build := range map[string]func(*Program){
		"deadlock on the cycle a -> a": func(p *Program) {
			a := p.newMutex("a")
			p.spawn(3, 2, func(t *Thread) { t.Lock(a) })
		},
		"deadlock on the cycle a -> b -> a": func(p *Program) {
			both, arrived := [2]Mutex{p.newMutex("a"), p.newMutex("b")}, p.newVar("arrived", 0)
			p.spawn(2, 1, func(t *Thread) {
				t.Lock(both[t.ID-1])
				t.Add(arrived, 1)
				t.Await(arrived, func(n int) bool { return n == 2 })
				t.Lock(both[2-t.ID])
			})
		},
		`waits for "a" forever`: func(p *Program) {
			a := p.newMutex("a")
			p.spawn(2, 1, func(t *Thread) { t.Lock(a) })
		},
		`thread 1 spins on "v" forever`: func(p *Program) {
			v := p.newVar("v", 1)
			p.spawn(1, 1, func(t *Thread) { t.Await(v, isZero) })
		},
		`thread 1 sleeps on "c" forever`: func(p *Program) {
			c := p.newCond("c", p.newMutex("a"))
			p.spawn(1, 1, func(t *Thread) { t.Signal(c); t.Sleep(c) })
		},
	} {
		p := new(Program)
		build(p)
		if r := p.Run(t.Context(), 5); r.Rounds != 1 || r.Violation.Invariant != Progress || !strings.HasSuffix(r.Violation.Reason, want) {
			t.Errorf("after %d rounds: %+v, want %q", r.Rounds, r.Violation, want)
		}
		if _, f := p.World().Trace(1, nil); f == nil || !strings.HasSuffix(f.Reason, want) {
			t.Errorf("simulated: %v, want %q", f, want)
		}
		wantNoThreads(t)
	}
}

func TestRunCatches(t *testing.T) {
	for violates, mutant := range map[string]*Program{
		withinCapacity: waitFunc(func(*Thread, Cond, func() bool) {}).buffer(Size{2, 10}),
		ballsConserved: ballGame(releaseWithoutRecheck)(Size{4, 10}),
	} {
		if r := mutant.Run(t.Context(), 1_000_000); r.Violation.Invariant != violates {
			t.Errorf("%+v, want %q", r.Violation, violates)
		}
	}
}

// TestRunCancel stops a round in which one thread never ends and the others wait for it.
func TestRunCancel(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	p := new(Program)
	m, v := p.newMutex("m"), p.newVar("v", 0)
	p.spawn(3, 1, func(t *Thread) {
		t.Lock(m)
		cancel()
		for {
			t.Add(v, 1)
		}
	})
	if r := p.Run(ctx, math.MaxInt); r.Rounds != 0 || r.Violation != (Violation{}) {
		t.Errorf("after %d rounds: %+v", r.Rounds, r.Violation)
	}
	wantNoThreads(t)
}

func TestReport(t *testing.T) {
	p := new(Program)
	v, limit := p.newVar("v", 0), p.newLimit("small", "ids", 5)
	p.spawn(3, 2, func(t *Thread) { t.Add(v, 1); t.CountRetry(); t.Observe(limit, t.ID) })
	p.expect("counted", "v", 6, v)
	if got, want := p.Run(t.Context(), 4).String(), "v: 6, expected 6\nids: peak 3, allowed 5\nretries in all rounds: 24\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
