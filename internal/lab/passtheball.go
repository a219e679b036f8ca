package lab

func passTheBall() *Protocol {
	return &Protocol{
		Name:  "pass-the-ball",
		Title: "Pass the ball: three ways to lock two objects",
		Facts: []Fact{
			threadStates,
			{"messages", "LOCK and UNLOCK use a player's mutex, and TRYLOCK fails instead of waiting. LOAD, STORE and ADD access a " +
				"player's count of balls. RETRY counts a retry, and YIELD backs off."},
			{"cost", "Locking in order (destination-first) never retries, but locks both players even if there is no ball. Re-check retries once for " +
				"each pass against the lock order. Try-lock retries only under contention, at most three times here."},
			threadFailures,
			{"limitations", "Locking in order must know both players in advance. Re-check must read again all that it read before " +
				"the release. Try-lock alone can livelock: threads keep retrying, and none succeeds."},
			{"remedy", "Lock in one global order where both locks are known in advance, as the exch command does for its two keys."},
			{"source", "An exercise from the lectures that WeensyDB grew out of. The code is in internal/lab/threads/passtheball.go."},
		},
		Scenarios: []Scenario{
			{
				Name: "deadlock", Line: "two opposite passes each hold one player and wait for the other",
				Lesson: "Two players have a mutex and one ball each. A pass holds both mutexes, so that no ball is lost or duplicated. " +
					"Threads 1 and 3 pass from player 2 to player 1, and thread 2 the other way. Each locks its source, sees a " +
					"ball, and then locks its destination, which the opposite pass holds. Thread 3 is not on the cycle, but is stuck behind it.",
				World: threadWorld("pass-the-ball/deadlock"),
			},
			{
				Name: "destination-first-literal", Line: "locking the destination before the source still deadlocks",
				Lesson: "Each thread locks its destination and then its source. But the destination of one pass is the source of the " +
					"opposite pass, so thread 1 holds player 1, thread 2 holds player 2, and each waits for the other. A lock order " +
					"must rank the mutexes themselves, not their roles in a call. The scenario destination-first does that.",
				World: threadWorld("pass-the-ball/destination-first-literal"),
			},
			{
				Name: "destination-first", Line: "choose the destination first, then lock both players in order",
				Lesson: "Despite the name, this thread only chooses the destination first. Always locking it first would still " +
					"deadlock: see destination-first-literal. The cure is a global lock order. " +
					"A thread that knows both players before it locks either can always lock player 1 before player 2, " +
					"whichever way the ball goes. It looks for a ball only when it holds both.",
				World: threadWorld("pass-the-ball/destination-first"),
			},
			{
				Name: "re-check", Line: "release the source, lock both in order, and check again",
				Lesson: "A thread locks its source and sees a ball. If the destination comes earlier in the lock order, it releases " +
					"the source and locks both in order. Another thread can move a ball in that gap, so it loads the count again. " +
					"Without this second check, it would store a stale count, and lose or duplicate a ball.",
				World: threadWorld("pass-the-ball/re-check"),
			},
			{
				Name: "try-lock", Line: "try to lock the destination, and start again if that fails",
				Lesson: "A thread that holds its source only tries to lock the destination, so it never waits while holding a mutex. " +
					"Here both threads fail, release their sources and retry. They back off for different times, or they could " +
					"fail in step again and again. After three failures a thread would lock both players in order.",
				World: threadWorld("pass-the-ball/try-lock"),
			},
		},
	}
}
