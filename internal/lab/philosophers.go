package lab

func philosophers() *Protocol {
	return &Protocol{
		Name:  "philosophers",
		Title: "Dining philosophers: deadlock and lock order",
		Facts: []Fact{
			threadStates,
			{"messages", "LOCK picks up a fork, and its reply comes when the fork is free. ADD counts a meal. UNLOCK puts a fork down."},
			{"cost", "A meal takes two LOCK and two UNLOCK operations. Ordering the forks adds none."},
			threadFailures,
			{"limitations", "A lock order prevents deadlock only if every thread follows it. It does not make the mutexes fair."},
			{"remedy", "The lock-order graph has an edge from A to B if a thread has requested B while holding A. Mutexes cannot " +
				"deadlock unless it has a cycle, and one global order rules cycles out."},
			{"source", "The problem is due to E. W. Dijkstra (1965). The code is in internal/lab/threads/philosophers.go."},
		},
		Scenarios: []Scenario{
			{
				Name: "naive", Line: "every philosopher holds the left fork and waits for the right one",
				Lesson: "Three philosophers share three forks, and each needs the two beside the plate. All pick up the left fork " +
					"at once. Each right fork is a neighbor's left one, so all wait forever. If one philosopher is slow, " +
					"everybody eats, but the lock-order graph still has its cycle and reveals the bug.",
				World: threadWorld("philosophers/naive"),
			},
			{
				Name: "ordered-forks", Line: "every philosopher picks up the fork with the lower number first",
				Lesson: "Only philosopher 3 behaves differently, and takes fork 1 before fork 3. Every edge of the lock-order graph " +
					"now leads to a higher number, so there is no cycle, and the holder of the highest fork in use can always go on.",
				World: threadWorld("philosophers/ordered-forks"),
			},
		},
	}
}
