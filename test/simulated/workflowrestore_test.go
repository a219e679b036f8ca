package simulated

import (
	"slices"
	"testing"
	"time"
)

// TestArchiveOfJobs compares restores with the jobs of their moments. Odd seeds have two shards of one node.
func TestArchiveOfJobs(t *testing.T) {
	scenario := func(f *workflow, seed uint64) {
		a := f.load.useArchive()
		a.restores = 40
		a.load.sharded = seed%2 == 1 || a.chance(4)
		if seed%2 == 1 {
			a.voters = 1
		}
		f.found(false)
		a.addArchiver()
		if a.load.sharded {
			a.enableShards()
			a.addShard(1)
		}
		a.disturb(4)
		a.journal.paused.Store(true)
		a.targets = f.timesOfCommits(40)
	}
	searchWorkflow(t, 2, scenario, "restored: time", "restored: position", "restores with exactly known jobs")
}

// timesOfCommits returns n times at or soon after the beginning of a transaction.
func (f *workflow) timesOfCommits(n int) (times []time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	rng := f.load.rng
	for len(times) < n {
		if j := pick(rng, f.jobs...); len(j.commits) > 0 {
			times = append(times, j.commits[0].call+upTo(rng, pick(rng, 2*f.load.round, time.Second)))
		}
	}
	return times
}

// checkRestore is explain for a restore from the archive.
func (f *workflow) checkRestore(m *moment, got map[string]entry) error {
	undecided := func(t *try) bool { return t.ack != never && !m.includes(t.span) && !m.excludes(t.span) }
	exact, waiting := true, false
	f.update(func() {
		for _, j := range f.jobs {
			exact = exact && !slices.ContainsFunc(j.sends, undecided) && !slices.ContainsFunc(j.commits, undecided)
			waiting = waiting || got[j.name].value == queueBox
		}
	})
	if exact && waiting {
		f.load.counts.add("restores with exactly known jobs", 1)
	}
	return f.explain(m, got)
}
