package simulated

import (
	"slices"
	"testing"
	"time"

	"weensydb/internal/cluster"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// TestLimping runs the usual workloads, with their checks of safety, while nodes limp. It adds two properties:
// a healthy majority serves again within limpBound, and if requests keep failing, some node's health says why.
func TestLimping(t *testing.T) {
	testutil.SoakOnly(t)
	search(t, 8, "undos of a deposed leader", func(w *world) {
		w.cluster.LogLimit = 128 << 10 // or nearly every set of a poller would cause a snapshot
		w.load.sharded = w.chance(4)
		w.addShard(0)
		if w.load.sharded {
			w.awaitHealth()
			w.enableShards()
			w.addShard(1)
		}
		w.awaitLastingHealth()
		w.limpAlone()
		w.awaitHealth()
		w.limpTogether()
		w.disturb(1) // while nodes still rest
	})
}

// pickLimp leaves out those that need a heavy load.
func (w *world) pickLimp() limp {
	return pick(w.rng, slices.DeleteFunc(slices.Clone(limps), func(l limp) bool { return l.size > 4000 })...)
}

func (w *world) injectLimp(m *machine, l limp) {
	w.note(m.name, "*** FAULT: %s", l.name)
	w.counts.add("fault: "+l.name, 1)
	l.inject(m.Member)
}

// pollers starts a poller for each shard, so that each gets the load of one.
func (w *world) pollers(size int, except *machine) (all []*poller) {
	var members []*clustertest.Member
	for _, m := range w.machines {
		if m != except {
			members = append(members, m.Member)
		}
	}
	for range w.shards {
		all = append(all, startPoller(w.t, size, members...))
		time.Sleep(time.Millisecond) // for unique values
	}
	return all
}

// limpAlone lets one node limp, mostly a leader.
func (w *world) limpAlone() {
	l, victim := w.pickLimp(), pick(w.rng, w.machines...)
	if !w.chance(4) {
		victim = w.leader(victim.shard)
	}
	pollers := w.pollers(l.size, victim)
	began := time.Now()
	w.injectLimp(victim, l)
	w.watchHealth(pollers[0], limpBound+3*time.Second)
	for _, p := range pollers {
		p.stop()
		if outage := p.lastFailure(began); outage > limpBound {
			w.t.Errorf("a set at a healthy node failed %v after the fault %q of %s", outage, l.name, victim.name)
		}
	}
	w.repair()
}

// limpTogether lets most or all nodes of a shard limp, in the same way or in different ones.
func (w *world) limpTogether() {
	l, alike := w.pickLimp(), w.chance(2)
	pollers := w.pollers(4000, nil)
	for _, m := range w.members(pick(w.rng, w.shards...))[w.rng.IntN(2):] {
		if !alike {
			l = w.pickLimp()
		}
		w.injectLimp(m, l)
	}
	for range 3 {
		w.startTask(fork(w.rng))
	}
	w.watchHealth(pollers[0], limpBound)
	for _, p := range pollers {
		p.stop()
	}
	w.repair()
}

func (w *world) watchHealth(p *poller, length time.Duration) {
	nodes := func() (all []*cluster.Node) {
		w.load.startBurst(w.round)
		for _, m := range w.machines {
			all = append(all, m.node())
		}
		return all
	}
	w.counts.add("checks in which health explained failures", wantExplanations(w.t, p, length, nodes))
}

// wantExplanations checks for a time that some node has a condition if a third of the sets keep failing. It returns
// how many checks have found both.
func wantExplanations(t *testing.T, p *poller, length time.Duration, nodes func() []*cluster.Node) (count int) {
	const span = 5 * time.Second
	explains := func(n *cluster.Node) bool { return n != nil && len(conditions(n)) > 0 }
	var unexplainedSince time.Time
	for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		now, explained := time.Now(), slices.ContainsFunc(nodes(), explains)
		failing := len(p.failuresAfter(now.Add(-2*time.Second))) >= pollRate/3 // those of the last second have not ended
		switch {
		case !failing:
			unexplainedSince = time.Time{}
		case explained:
			unexplainedSince = time.Time{}
			count++
		case unexplainedSince.IsZero():
			unexplainedSince = now
		case now.Sub(unexplainedSince) > span:
			t.Errorf("sets have failed for %v, but every node says that it is healthy", span)
			return count
		}
	}
	return count
}

// TestFailuresAreExplained gives all nodes the same fault, so that no handover helps.
func TestFailuresAreExplained(t *testing.T) {
	testutil.SoakOnly(t) // see TestSlowLeaderHandsOver
	for _, l := range limps {
		runScript(t, l.name, func(s script) {
			var nodes []*cluster.Node
			for _, m := range s.Start(3).Members {
				nodes = append(nodes, m.Node)
				l.inject(m)
			}
			p := startPoller(s.t, l.size, s.Members...)
			defer p.stop()
			if wantExplanations(s.t, p, limpBound, func() []*cluster.Node { return nodes }) == 0 {
				s.t.Error("no failure was explained")
			}
		})
	}
}
