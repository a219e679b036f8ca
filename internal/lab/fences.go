package lab

import "weensydb/sim"

const oldWrite = "pause 1 at 9ms for 100ms"

func fences() *Protocol {
	return &Protocol{
		Name:   "fences",
		Title:  "Fencing tokens: rejecting writes from a stale lock holder",
		Leases: true,
		Facts: []Fact{
			{"states", "As in membership-views. The file records the fencing token of each write."},
			{"messages", "WRITE: the lock holder updates the file and includes its fencing token. REFUSE: the file " +
				"has already seen a larger token."},
			{"cost", "One token and one comparison per write."},
			{"failure model", "As in membership-views. In particular, a process can pause, and a message can be delayed, " +
				"for any length of time."},
			{"limitations", "A resource that cannot reject writes is protected only by the lease."},
			{"remedy", "The protected resource rejects stale fencing tokens."},
			{"source", "M. Burrows, The Chubby Lock Service for Loosely-Coupled Distributed Systems, 2006, section 2.4 (sequencers)."},
		},
		Scenarios: []Scenario{
			{
				Name: "late-write", Line: "a paused holder outlives its lease and overwrites newer data",
				Lesson: "Node 1 holds the lock, works for 6 ms, and pauses for 100 ms just before its write. Its " +
					"lease expires, and nodes 2 and 3 each acquire the lock and write. Node 1 then resumes and " +
					"writes before it notices the expiry. The lock worked correctly: there was never more than " +
					"one valid lease.\n\nA longer lease, or a clock check before each write, narrows this race but " +
					"cannot remove it.",
				Faults: oldWrite,
				World:  in(sim.Model{Pauses: 3, Clogs: 2}, short(File(false)), noLateWrite),
			},
			{
				Name: "refused-write", Line: "the file rejects the stale holder's write",
				Lesson: "Every grant has a monotonically increasing fencing token. The holder sends it with each " +
					"write, and the file rejects a token smaller than the largest it has seen, so node 1's late " +
					"WRITE gets REFUSE. WeensyDB checks tokens for its own items; see docs/locks.md.",
				Faults: oldWrite,
				World:  in(sim.Model{Pauses: 3, Clogs: 2}, short(File(true)), ""),
			},
		},
	}
}
