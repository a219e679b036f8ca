package sim

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"time"
)

// Search plays a Scenario with many seeds, on all processors.
type Search struct {
	Scenario *Scenario
	First    uint64 // seed
	Runs     int
	// Count goes on after a failure, to know how many there are.
	Count bool
	// States counts the different states, which takes some of the speed.
	States bool
	// Progress is called now and then with what is known so far, by one goroutine at
	// a time. May be nil.
	Progress func(Result)
}

// Result is what a Search has found.
type Result struct {
	Runs     int
	Steps    int
	States   int // different ones of all cores together, about; 0 without Search.States
	Failures int
	First    *Failure // of the smallest seed, with as few faults as possible
	Took     time.Duration
}

// search is a Search that goes on.
type search struct {
	Search
	start  time.Time
	states *sketch
	mu     sync.Mutex // guards the rest
	next   int        // run
	found  Result
}

// Run searches until all runs are done, a run has failed, or ctx is.
func (s Search) Run(ctx context.Context) Result {
	all := search{Search: s, start: time.Now()}
	if s.States {
		all.states = new(sketch)
	}
	var wg sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() { all.work(ctx) })
	}
	wg.Wait()
	if s.States {
		all.found.States = all.states.count()
	}
	if all.found.First != nil {
		all.found.First = NewWorld(s.Scenario).Shrink(all.found.First)
	}
	return all.found
}

// work plays runs until there are no more.
func (s *search) work(ctx context.Context) {
	w := NewWorld(s.Scenario)
	w.states = s.states
	for ctx.Err() == nil {
		seed, ok := s.take()
		if !ok {
			return
		}
		s.done(w.Run(seed), w.tally.Steps)
	}
}

// take returns the next seed. All smaller ones are played to their end, so that the
// first failure does not depend on who was faster.
func (s *search) take() (seed uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == s.Runs || s.found.First != nil && !s.Count {
		return 0, false
	}
	s.next++
	return s.Search.First + uint64(s.next-1), true
}

func (s *search) done(f *Failure, steps int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.found.Runs++
	s.found.Steps += steps
	s.found.Took = time.Since(s.start)
	if f != nil {
		s.found.Failures++
		if s.found.First == nil || f.Seed < s.found.First.Seed {
			s.found.First = f
		}
	}
	if s.Progress != nil && s.found.Runs%100 == 0 {
		if s.States {
			s.found.States = s.states.count()
		}
		s.Progress(s.found)
	}
}

// Err returns nil if the runs gave what the scenario declares: no failure, or one
// of the invariant that it expects to break.
func (r Result) Err(s *Scenario) error {
	switch {
	case r.First == nil && s.Expect == "":
		return nil
	case r.First == nil:
		return fmt.Errorf("%s: %q held in all %d runs, but a violation was expected", s.Title, s.Expect, r.Runs)
	case r.First.Invariant == s.Expect:
		return nil
	}
	return r.First
}
