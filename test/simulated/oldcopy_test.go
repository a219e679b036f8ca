//go:build integration

package simulated

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/sim"
)

// TestOldCopies adds one node at a time on an old copy of its files to the usual faults. Even seeds have two shards.
func TestOldCopies(t *testing.T) {
	t.Parallel()
	var total counts
	runSeeds(t, 6, &total, func(w *world, seed uint64) {
		w.faults = append(slices.Clone(faults), fault{"old copy", 30, (*world).restoreOldCopy})
		w.load.sharded = seed%2 == 0
		w.addShard(0)
		w.awaitHealth()
		if w.load.sharded {
			w.enableShards()
			w.addShard(1)
			w.awaitHealth()
		}
		for range 2 {
			w.disturb(2)
			w.awaitHealth()
		}
	})
	if *seeds == 0 && *firstSeed == 1 && total.byName[oldCopies] == 0 {
		t.Errorf("there are no %s", oldCopies)
	}
}

const oldCopies = "starts on an old copy"

// restoreOldCopy copies the files of a running machine, and later starts it on them. In half of the cases, it
// then finds only a node that has missed the same writes.
func (w *world) restoreOldCopy(m *machine, rng *rand.Rand) {
	if !m.status().Voter || !w.isExpendable(m) {
		return
	}
	m.shard.complete = false
	others := slices.DeleteFunc(w.members(m.shard), func(other *machine) bool { return other == m })
	rng.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	lagging, informed, worst := others[0], others[1], rng.IntN(2) == 0

	old := copyOf(m.Member)
	if worst {
		lagging.powerOff()
	}
	w.load.startBurst(time.Second)
	time.Sleep(upTo(rng, 3*time.Second))
	m.powerOff()
	m.Disk.Restore(old)
	m.lostLog = true
	if worst {
		informed.powerOff()
		lagging.start()
	}
	m.start()
	w.counts.add(oldCopies, 1)
}

func copyOf(m *clustertest.Member) *sim.Disk {
	disk := sim.NewDisk(1)
	disk.Restore(m.Disk)
	return disk
}

// wantNoLeader waits for many election timeouts, in which none of the members may find a leader.
func (s script) wantNoLeader(members ...*clustertest.Member) {
	s.t.Helper()
	for range 100 {
		time.Sleep(100 * time.Millisecond) // virtual
		for _, m := range members {
			if leader := m.Status().Leader; leader != 0 {
				s.t.Fatalf("node %d leads, although an acknowledged write may be missing", leader)
			}
		}
	}
}

// loseOrder leaves three stopped nodes. Only a has the key "order", which b has acknowledged on another copy.
func (s script) loseOrder() (a, b, c *clustertest.Member) {
	s.Start(3)
	a, b, c = s.Members[0], s.Members[1], s.Members[2]
	s.lead(a)
	old := copyOf(b)
	c.Kill()
	s.ask(a, "set order 0 0 4\npaid\n", "STORED", 1)
	a.Kill()
	b.Kill()
	b.Disk.Restore(old)
	return a, b, c
}

func TestOldCopyScripts(t *testing.T) {
	t.Parallel()
	runScript(t, "it waits for the node that has the write", func(s script) {
		a, b, c := s.loseOrder()
		b.Start()
		c.Start()
		s.wantNoLeader(b, c)
		s.restart(b, largeMemory)
		s.wantNoLeader(b, c)
		a.Start()
		s.awaitReady(a, b, c)
		s.ask(c, "get order\n", "paid", 1)
	})
	runScript(t, "it votes only for a complete log", func(s script) {
		a, b, c := s.loseOrder()
		s.Net.Isolate(c.Host)
		a.Start()
		b.Start()
		c.Start()
		time.Sleep(3 * time.Second) // virtual; b has heard a, and still waits for c
		a.Kill()
		s.Net.Heal()
		s.wantNoLeader(b, c)
		a.Start()
		s.awaitReady(a, b, c)
		s.ask(b, "get order\n", "paid", 1)
	})
	runScript(t, "it catches up under the leader that has its acknowledgments", func(s script) {
		s.Start(3)
		leader, m := s.Leader(), s.Follower()
		old := copyOf(m)
		s.ask(leader, "set order 0 0 4\npaid\n", "STORED", 1)
		s.awaitApplied(m)
		m.Kill()
		m.Disk.Restore(old)
		m.Start()
		s.awaitReady(s.Members...)
		s.lead(m)
		s.ask(m, "get order\n", "paid", 1)
	})
	runScript(t, "it does not help a deposed leader", func(s script) {
		s.Start(3)
		a, b, c := s.Members[0], s.Members[1], s.Members[2]
		s.lead(a)
		old := copyOf(b)
		s.Net.Isolate(a.Host)
		s.awaitNewLeader(a, b)
		s.ask(b, "set order 0 0 4\npaid\n", "STORED", 1)
		b.Kill()
		c.Kill()
		b.Disk.Restore(old)
		s.Net.Heal()
		b.Start()
		s.wantNoLeader(b)
		c.Start()
		s.awaitReady(a, b, c)
		s.ask(a, "get order\n", "paid", 1)
	})
	runScript(t, "it returns to the directory from which it had moved", func(s script) {
		s.Start(3)
		a, b, c := s.Members[0], s.Members[1], s.Members[2]
		s.lead(a)
		b.Stop()
		original := b.Disk
		b.CopyDisk(b)
		b.Start()
		s.awaitReady(b)
		time.Sleep(time.Second) // virtual; c gets a report
		c.Stop()
		s.ask(a, "set order 0 0 4\npaid\n", "STORED", 1)
		a.Kill()
		b.Kill()
		b.Disk = original
		b.Start()
		for range 3 { // alone, it must not outgrow the generation that c remembers
			time.Sleep(2 * time.Minute)
			s.restart(b, largeMemory)
		}
		c.Start()
		s.wantNoLeader(b, c)
		s.restart(b, largeMemory)
		s.wantNoLeader(b, c)
		a.Start()
		s.awaitReady(a, b, c)
		s.ask(c, "get order\n", "paid", 1)
	})
	runScript(t, "it first meets a peer that remembers nothing later", func(s script) {
		s.Start(5)
		leader, m, early, late, other := s.Members[0], s.Members[1], s.Members[2], s.Members[3], s.Members[4]
		s.lead(leader)
		early.Stop()
		m.Stop()
		original := m.Disk
		m.CopyDisk(m)
		m.Start()
		s.awaitReady(m)
		time.Sleep(time.Second) // virtual; late gets a report
		late.Stop()
		s.ask(leader, "set order 0 0 4\npaid\n", "STORED", 1)
		leader.Kill()
		other.Kill()
		m.Kill()
		m.Disk = original
		m.Start()
		early.Start()
		for range 3 {
			time.Sleep(2 * time.Minute)
			s.restart(m, largeMemory)
		}
		late.Start()
		s.wantNoLeader(m, early, late)
		leader.Start()
		other.Start()
		s.awaitReady(s.Members...)
		s.ask(m, "get order\n", "paid", 1)
	})
	runScript(t, "it was the only voter", func(s script) {
		first := s.Start(1).Leader()
		old := copyOf(first)
		s.Add().Start()
		s.Add().Start()
		s.AwaitVoters(3)
		s.ask(first, "set order 0 0 4\npaid\n", "STORED", 1)
		first.Kill()
		first.Disk.Restore(old)
		first.Start()
		s.ask(first, "get order\n", "paid", 1)
	})
	runScript(t, "a leader with a quorum of its own is enough", func(s script) {
		s.Start(5)
		s.lead(s.Members[0])
		moved, dead := s.Members[1], s.Members[2]
		dead.Kill()
		moved.Stop()
		moved.CopyDisk(moved)
		moved.Start()
		s.awaitReady(moved)
		s.Members[0].Kill()
		s.awaitNewLeader(s.Members[0], moved)
	})
	runScript(t, "a cluster that was moved survives a power failure", func(s script) {
		s.Start(3)
		s.ask(s.Leader(), "set order 0 0 4\npaid\n", "STORED", 1)
		for _, m := range s.Members {
			m.Kill()
		}
		for _, m := range s.Members {
			m.CopyDisk(m)
			m.Start()
		}
		s.awaitReady(s.Members...)
		for _, m := range s.Members {
			m.PowerOff()
		}
		for _, m := range s.Members[1:] {
			m.Start()
		}
		s.awaitReady(s.Members[1:]...)
		s.ask(s.Members[1], "get order\n", "paid", 1)
	})
}

// awaitNewLeader waits until m is ready under another leader than old, which may have been stopped.
func (s script) awaitNewLeader(old, m *clustertest.Member) {
	s.t.Helper()
	testutil.Eventually(s.t, "there is a new leader", func() bool {
		for _, other := range s.Members {
			if other != old && other.Node != nil && other.Status().ID == m.Status().Leader {
				return m.NotReady() == ""
			}
		}
		return false
	})
}

// oldCopyMutants break the rules for copied directories. TestSearchesCatchMutants builds them.
var oldCopyMutants = []testutil.Mutant{
	{
		Name: "old copy: it takes part like any node", Test: "TestOldCopies",
		File: "replica/oldcopy.go", Old: "r.copied = &copyCheck{", New: "if active { return }; r.copied = &copyCheck{",
	},
	{
		Name: "old copy: only peers notice it", Test: "TestOldCopyScripts/it_waits",
		File: "storage/copy.go", Old: "isOriginal := err == nil", New: "isOriginal := active || err == nil",
	},
	{
		Name: "old copy: one witness is enough", Test: "TestOldCopyScripts/it_waits",
		File: "replica/oldcopy.go", Old: "return len(missing) == 0",
		New: "return active && len(r.copied.witnesses) > 0 || len(missing) == 0",
	},
	{
		Name: "old copy: it votes for any log", Test: "TestOldCopyScripts/it_votes",
		File: "replica/oldcopy.go", Old: "return !group.LogEnd{", New: "return active || !group.LogEnd{",
	},
	{
		Name: "old copy: it takes part before it is informed", Test: "TestOldCopyScripts/it_does_not_help",
		File: "replica/oldcopy.go", Old: "if !r.copied.informed {", New: "if !r.copied.informed && !active {",
	},
	{
		Name: "old copy: it believes a heartbeat", Test: "TestOldCopyScripts/it_catches_up",
		File: "replica/oldcopy.go", Old: "&& !matches {", New: "&& !matches && !active {",
	},
	{
		Name: "old copy: it waits for a dead node", Test: "TestOldCopyScripts/a_leader_with",
		File: "replica/oldcopy.go", Old: "if w.firstTick != 0 &&", New: "if !active && w.firstTick != 0 &&",
	},
	{
		Name: "old copy: a moved directory stays suspect", Test: "TestOldCopyScripts/a_cluster_that",
		File: "oldcopy.go", Old: "mark.Copied = status.Copied", New: "mark.Copied = status.Copied || active && n.storage.ReadMark().Copied",
	},
	{
		Name: "old copy: peers remember nothing", Test: "TestOldCopyScripts/it_returns",
		File: "oldcopy.go", Old: "maps.Copy(m.peers, stored.Peers)", New: "if !active { maps.Copy(m.peers, stored.Peers) }",
	},
	{
		Name: "old copy: it outgrows its peers' memory", Test: "TestOldCopyScripts/it_returns",
		File: "oldcopy.go", Old: "if !m.met && m.stored != 0 {", New: "if !active && !m.met && m.stored != 0 {",
	},
	{
		Name: "old copy: any peer lets it advance", Test: "TestOldCopyScripts/it_first_meets",
		File: "oldcopy.go", Old: "id == self ||", New: "active || id == self ||",
	},
	{
		Name: "old copy: a sole voter does not wait", Test: "TestOldCopyScripts/it_was_the_only",
		File: "replica/oldcopy.go", Old: "return r.now >=", New: "return active || r.now >=",
	},
}
