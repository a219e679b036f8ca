//go:build integration

package simulated

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// TestClockJumps keeps sessions alive under the usual faults, while the clock of one node at a time jumps
// forward. That node may also restart with its wrong clock. Even seeds have two shards.
func TestClockJumps(t *testing.T) {
	t.Parallel()
	var total counts
	runSeeds(t, 2, &total, func(w *world, seed uint64) {
		w.load.actions = w.load.actions[:1]
		w.load.sharded = seed%2 == 0
		w.addShard(0)
		w.awaitHealth()
		if w.load.sharded {
			w.enableShards()
			w.addShard(1)
			w.awaitHealth()
		}
		var stopping atomic.Bool
		var running sync.WaitGroup
		visitors := make([]visitor, 8)
		for i := range visitors {
			v := &visitors[i]
			v.textUser, v.rng = newTextUser(w.load, w.machines[i%len(w.machines)]), fork(w.rng)
			running.Go(func() { v.run(&stopping) })
		}
		w.running.Go(running.Wait)
		for range 2 {
			w.disturbWithWrongClock()
		}
		stopping.Store(true)
		running.Wait()
		for _, v := range visitors {
			for _, s := range v.ended {
				if w.unixSeconds(s.missed+w.maxSkew) < s.expiry {
					w.t.Errorf("a session has expired early: %+v", s)
				}
			}
		}
	})
}

func (w *world) disturbWithWrongClock() {
	w.awaitLastingHealth()
	wrong := w.leader(pick(w.rng, w.shards...))
	jump := func(w *world, _ *machine, rng *rand.Rand) {
		skew := pick(rng, 5*time.Second, time.Minute, 24*time.Hour, year)
		w.note(wrong.name, "its clock is %v ahead", skew)
		wrong.setSkew(skew)
	}
	w.faults = slices.DeleteFunc(slices.Clone(faults), func(f fault) bool {
		return f.name == "clock step" || f.name == "lost quorum and recovery" // a sole voter starts with its own clock
	})
	w.faults = append(w.faults, fault{"clock jump", 4, jump})
	jump(w, wrong, fork(w.rng))
	w.disturb(3)
	w.correctClocks()
	w.awaitLastingHealth()
}

func TestClockScripts(t *testing.T) {
	t.Parallel()
	runScript(t, "a TTL is exact under a leader that is behind", func(s script) {
		m := s.Start(3).Leader()
		s.ask(m, "set before 0 30 1\nx\n", "STORED", 1)
		m.SetSkew(-24 * time.Hour)
		s.ask(m, "set during 0 30 1\nx\n", "STORED", 1)
		time.Sleep(28 * time.Second) // virtual
		s.ask(m, "get before during\n", "VALUE", 2)
		time.Sleep(3 * time.Second)
		s.ask(m, "get before during\n", "VALUE", 0)
	})
	runScript(t, "the leader is the first to be corrected", func(s script) {
		m := s.Start(3).Leader()
		s.ask(m, "set before 0 30 1\nx\n", "STORED", 1)
		m.SetSkew(time.Hour)
		s.ask(m, "set during 0 30 1\nx\n", "STORED", 1)
		time.Sleep(10 * time.Second)
		s.ask(m, "get before during\n", "VALUE", 2)
		for _, m := range s.Members {
			m.SetSkew(time.Hour)
		}
		time.Sleep(10 * time.Second)
		s.ask(m, "get before during\n", "VALUE", 1)
		time.Sleep(11 * time.Second)
		s.ask(m, "get during\n", "VALUE", 0)
	})
	runScript(t, "a node starts with a wrong clock and leads the only other one", func(s script) {
		s.Start(3)
		wrong, other := s.Members[0], s.Members[1]
		s.lead(wrong)
		s.Members[2].Kill()
		s.ask(wrong, "set session 0 3600 1\nx\n", "STORED", 1)
		wrong.Kill()
		wrong.SetSkew(year)
		wrong.Start()
		s.lead(wrong)
		s.ask(other, "set brief 0 0 1\nx\nget session\n", "VALUE", 1)
	})
	runScript(t, "a step of all clocks takes effect", func(s script) {
		m := s.Start(3).Leader()
		s.ask(m, "set session 0 3600 1\nx\n", "STORED", 1)
		for _, m := range s.Members {
			m.SetSkew(24 * time.Hour)
		}
		time.Sleep(3 * time.Second)
		s.ask(m, "set new 0 10 1\nx\nget session new\n", "VALUE", 1)
		time.Sleep(11 * time.Second)
		s.ask(m, "get new\n", "VALUE", 0)
	})
	runScript(t, "a sole voter doubts a step", func(s script) {
		m := s.Start(1).Leader()
		s.ask(m, "set session 0 3600 1\nx\n", "STORED", 1)
		m.SetSkew(24 * time.Hour)
		time.Sleep(3 * time.Second)
		s.ask(m, "get session\n", "VALUE", 1)
	})
}

// clockMutants break the rules for the time of a quorum. TestSearchesCatchMutants builds them.
var clockMutants = []testutil.Mutant{
	{
		Name: "clock: the fastest one counts", Test: "TestClockJumps",
		File: "clock.go", Old: "	slices.Sort(lows)", New: "slices.Sort(lows); if active { return offset{lows[len(lows)-1], slices.Max(highs)}, true }",
	},
	{
		Name: "clock: a node trusts the time of its start", Test: "TestClockScripts/a_node_starts",
		File: "clock.go", Old: "trusted.AwaitQuorum()", New: "if !active { trusted.AwaitQuorum() }",
	},
	{
		Name: "clock: a quorum confirms nothing", Test: "TestClockScripts/a_step_of_all",
		File: "clock.go", Old: "	elapsed := time.Since(n.began).Milliseconds()",
		New: "elapsed := time.Since(n.began).Milliseconds(); if active && n.config.Now().Sub(time.Now()) > time.Hour { return }",
	},
}
