package lab

import (
	"time"

	"weensydb/internal/lab/models/textbook"
	"weensydb/internal/protocols/mutex"
	"weensydb/machine"
	"weensydb/sim"
)

func coordinatorMutex() *Protocol {
	return &Protocol{
		Name:   "coordinator",
		Title:  "Coordinator: mutual exclusion through one node",
		Leases: true,
		Facts: []Fact{
			{"states", "A node is RELEASED, WANTED or HELD. The coordinator keeps a queue, whose first node holds the lock."},
			{"messages", "REQUEST joins the queue, REPLY grants the lock, and RELEASE returns it. The fault-tolerant version adds " +
				"PROBE, which checks a holder, and POLL, with which a new coordinator rebuilds the queue. Both are answered with " +
				"HOLDING, WAITING or IDLE. A ticket identifies a request. " +
				"The other messages belong to the election; see bully."},
			{"cost", "Exactly 3 messages per entry, for any number of nodes. A poll of N nodes takes 2(N-1)."},
			{"failure model", "The textbook version tolerates only delays. The fault-tolerant version also tolerates lost and " +
				"duplicated messages, crashes, pauses, partitions and a clock drift of 10%. Its lease is 100 ms here."},
			{"limitations", "Every entry passes through one node. After a failover, nothing is granted until the lease of every " +
				"silent node has lapsed. Progress requires a connected majority."},
			{"remedy", "Leases, probes, an election with majority epochs, and a poll; see failover."},
			{"source", "A. Tanenbaum and M. van Steen, Distributed Systems: Principles and Paradigms; leases as in C. Gray and D. Cheriton, Leases, 1989."},
		},
		Scenarios: []Scenario{
			{
				Name: "one-entry", Line: "request, reply, release",
				Lesson: "Node 1 sends REQUEST to the coordinator c, enters on REPLY and leaves with RELEASE: 3 messages. " +
					"The other nodes take no part.",
				World: in(late, costs(programs(1, centralized(3, 1)), 3, 0), ""),
			},
			{
				Name: "contention", Line: "three nodes enter in the order of their requests",
				Lesson: "The coordinator queues the requests and answers only the first. Each RELEASE lets it answer the " +
					"next. Three entries cost 9 messages.",
				World: in(late, costs(centralized(3, 1), 9, 0), ""),
			},
			{
				Name: "dead-holder", Line: "the holder fails and never releases the lock",
				Lesson: "Node 1 crashes in its critical section. The coordinator waits for a RELEASE that never comes. " +
					"The scenarios probe and lease cure this.",
				Faults: "crash 1 at 4ms",
				World:  in(sim.Model{Deaths: 1}, centralized(3, 1), progress),
			},
			{
				Name: "dead-coordinator", Line: "the coordinator is a single point of failure",
				Lesson: "The coordinator crashes after its first REPLY. Nodes 2 and 3 cannot tell that from a long queue, " +
					"because both mean silence. The scenario failover cures this.",
				Faults: "crash c at 4ms",
				World:  in(sim.Model{Deaths: 1}, centralized(3, 1), progress),
			},
			{
				Name: "amnesia", Line: "a restarted coordinator forgets the holder and grants twice",
				Lesson: "The coordinator grants the lock to node 1 and restarts with an empty queue. The delayed REQUEST of " +
					"node 2 finds the lock free. A new coordinator must first learn who holds it; see failover.",
				Faults: "delay 2->c REQUEST 1 by 2ms\ncrash c at 2500µs for 1ms",
				World:  in(sim.Model{Crashes: 4, Delay: 2 * visit}, lingering(only(oneAtATime, centralized(3, 1))), oneAtATime),
			},
			{
				Name: "probe", Line: "the coordinator probes a holder whose RELEASE was lost",
				Lesson: "Node 4 is elected coordinator, polls the others, and grants the lock to node 1. While the lock is " +
					"held, it sends a PROBE every 30 ms. Node 1 answers HOLDING, and then releases the lock, but the RELEASE is " +
					"lost. The next PROBE is answered with IDLE, and node 2 enters.",
				Faults: "lose 1->4 RELEASE 1",
				World:  in(sim.Model{Loss: 0.2, Repeat: 0.2, Delay: 5 * time.Millisecond}, coordinated(), ""),
			},
			{
				Name: "lease", Line: "the holder fails and its lease lapses",
				Lesson: "Node 1 crashes in its critical section and answers no PROBE. It might only be partitioned, so the " +
					"coordinator waits until its lease has certainly lapsed. Node 2 then enters with a larger fencing token.",
				Faults: "crash 1 at 20ms",
				World:  in(sim.Model{Deaths: 1, Pauses: 1, Even: true}, coordinated(), ""),
			},
			{
				Name: "failover", Line: "a new coordinator is elected and rebuilds the queue by polling",
				Lesson: "Coordinator 4 crashes while node 1 holds the lock. Node 3 wins the election and sends POLL. Node 1 " +
					"answers HOLDING and keeps the lock; node 2 answers WAITING. Node 4 is silent and might hold a lock " +
					"itself, so nothing is granted until its lease has lapsed. The next fencing token belongs to the new epoch.",
				Faults: "crash 4 at 15ms",
				World:  in(anyFault, coordinated(), ""),
			},
		},
	}
}

// epochLease is the lease of the cores that are built on an election.
const epochLease = 100 * time.Millisecond

// anyFault is their whole failure model.
var anyFault = sim.Model{
	Loss: 0.2, Repeat: 0.2, Delay: epochLease, Drift: 0.1, Crashes: 2, Deaths: 1, Pauses: 1, Cuts: 2, Even: true,
}

// centralized returns n clients of the textbook coordinator "c".
func centralized(n, entries int) *sim.Scenario {
	s := without(newerFence, mutexWorld(n, entries, func(id machine.NodeID) machine.Machine {
		if id == coordinator {
			return &textbook.Coordinator{}
		}
		return textbook.NewClient(coordinator)
	}))
	s.Nodes = append(s.Nodes, coordinator)
	s.Links = sim.Star(coordinator, s.Nodes...)
	s.React = clients(s.React)
	s.Done = nil // the run ends with its last message
	return s
}

// clients runs a program on every node but the coordinator.
func clients(program func(*sim.World, sim.Notice) []sim.Command) func(*sim.World, sim.Notice) []sim.Command {
	return func(w *sim.World, n sim.Notice) []sim.Command {
		if n.Node == coordinator {
			return nil
		}
		return program(w, n)
	}
}

// coordinated returns four fault-tolerant nodes. The first two want the lock.
func coordinated() *sim.Scenario {
	s := mutexWorld(4, 1, func(id machine.NodeID) machine.Machine { return mutex.NewCoordinator(id, peers(4), epochLease) })
	s.React = visitor(1, 55*time.Millisecond)
	s.Calm, s.End = 2*epochLease, 10*epochLease
	return programs(2, s)
}

// lingering keeps a holder in its critical section for as long as random faults occur.
func lingering(s *sim.Scenario) *sim.Scenario {
	s.Calm = 3 * visit
	s.React = clients(visitor(1, s.Calm))
	return s
}

// programs keeps the programs of the first n nodes.
func programs(n int, s *sim.Scenario) *sim.Scenario {
	s.Commands = s.Commands[:n]
	return s
}
