package lab

func synchronization() *Protocol {
	return &Protocol{
		Name:  "sync",
		Title: "Synchronization: threads that share memory",
		Facts: []Fact{
			threadStates,
			{"messages", "A message to the memory is one atomic operation. LOAD, STORE, ADD and CAS (compare-and-swap) access a " +
				"variable, and SPIN waits until it differs from a value. LOCK and UNLOCK use a mutex. WAIT releases a mutex and " +
				"sleeps until a SIGNAL; SLEEP only sleeps. RETRY counts a retry. The memory replies OK, FAILED or VALUE."},
			{"cost", "An atomic increment is one operation. Without contention, a test-and-set lock takes 2 operations to acquire " +
				"and release, a ticket lock 3, and the bakery 3N+1 for N threads."},
			threadFailures,
			{"limitations", "A thread that stops while it holds a lock blocks the others. A fair lock also waits for a preempted " +
				"thread whose turn it is. Real processors reorder plain loads and stores, which breaks the bakery."},
			{"remedy", "Each faulty scenario is followed by its cure. In Go, use sync.Mutex, sync.Cond and sync/atomic."},
			{"source", "Semaphores are due to E. W. Dijkstra (1965), and the bakery to L. Lamport (1974). The code is in " +
				"internal/lab/threads: counter.go, tocttou.go, buffer.go, semaphore.go and locks.go."},
		},
		Scenarios: []Scenario{
			{
				Name: "lost-update", Line: "two threads increment a counter, and one update is lost",
				Lesson: "An increment is a load followed by a store. Both threads load 0 before either stores, so both store 1. " +
					"If one thread happens to finish first, the result is correct, which is why tests often miss this bug.",
				World: threadWorld("sync/lost-update"),
			},
			{
				Name: "atomic-increment", Line: "an atomic addition loses no update",
				Lesson: "ADD reads and writes the counter in one indivisible step, so no other update can come in between. " +
					"The incr command does the same for the clients of a server.",
				World: threadWorld("sync/atomic-increment"),
			},
			{
				Name: "mutex", Line: "a mutex makes the load and the store one critical section",
				Lesson: "Thread 1 locks the mutex first, so thread 2 blocks in LOCK until thread 1 has stored 1 and unlocked. Thread 2 " +
					"then loads 1 and stores 2. Unlike an atomic addition, a mutex can protect any number of steps and variables.",
				World: threadWorld("sync/mutex"),
			},
			{
				Name: "check-then-use", Line: "two threads see the last seat, and both sell it",
				Lesson: "Each thread checks that a seat is left, and then takes it with an atomic ADD. Both steps are atomic, but " +
					"the pair is not: the check is out of date when the second thread acts on it. A client that calls get and " +
					"then set has the same bug.",
				World: threadWorld("sync/check-then-use"),
			},
			{
				Name: "cas", Line: "compare-and-swap sells the last seat once",
				Lesson: "CAS writes only if the variable still has the value that the thread checked. Both threads load 1, and the " +
					"CAS of thread 1 succeeds. That of thread 2 fails, so it retries, loads 0 and sells nothing. The gets and cas " +
					"commands work like this, but compare a version, so they also detect a value that was changed and changed back.",
				World: threadWorld("sync/cas"),
			},
			{
				Name: "tocttou", Line: "a file is replaced between the time of check and the time of use",
				Lesson: "Thread 1 is a privileged program that writes to a path for a user. It calls access, which finds that the path " +
					"leads to the user's own notes. The user, thread 2, replaces the path with a symbolic link to the password file. " +
					"Thread 1 then calls open, which resolves the path again, and writes to a file that it never checked. This is " +
					"a time-of-check-to-time-of-use (TOCTTOU) race. A mutex cannot help, because the user would not lock it.",
				Faults: "delay 2->memory STORE 1 by 3ms",
				World:  threadWorld("sync/tocttou"),
			},
			{
				Name: "tocttou-fixed", Line: "open the file first, then check the open file",
				Lesson: "Thread 1 resolves the path once, with open, and checks the descriptor with fstat. The user replaces the path as " +
					"before, but the descriptor still refers to the notes. If the link comes before the open, the check fails and " +
					"nothing is written. Better still, a real program drops its privileges, so that open itself makes the check.",
				Faults: "delay 2->memory STORE 1 by 3ms",
				World:  threadWorld("sync/tocttou-fixed"),
			},
			{
				Name: "lost-wake-up", Line: "a consumer misses the signal and sleeps forever",
				Lesson: "The consumer, thread 1, finds the buffer empty, unlocks it, and is preempted before it sleeps. The producer " +
					"adds an item and signals. A signal is not stored, and no thread is asleep yet, so it has no effect. The " +
					"consumer then sleeps although its item is there.",
				Faults: "delay 1->memory SLEEP 1 by 20ms",
				World:  threadWorld("sync/lost-wake-up"),
			},
			{
				Name: "bounded-buffer", Line: "a condition variable unlocks and sleeps in one step",
				Lesson: "Thread 3 sends two items through a buffer of one slot to threads 1 and 2. WAIT releases the mutex and " +
					"sleeps atomically, so the producer cannot signal in between, however long thread 1 is preempted. A woken " +
					"thread has to lock the mutex again, and another may take the item first. It therefore waits in a loop: " +
					"with 'if' in place of 'for', the buffer underflows.",
				Faults: "delay 1->memory WAIT 1 by 20ms",
				World:  threadWorld("sync/bounded-buffer"),
			},
			{
				Name: "semaphore", Line: "two permits admit two of three threads at a time",
				Lesson: "A semaphore counts permits. Threads 1 and 2 take one each and are preempted inside, so thread 3 waits " +
					"until one is returned. Unlike a signal, a returned permit is stored, so it cannot be missed. The connection " +
					"limit of a server is a semaphore.",
				Faults: "delay 1->memory ADD 3 by 20ms\ndelay 2->memory ADD 3 by 20ms",
				World:  threadWorld("sync/semaphore"),
			},
			{
				Name: "unfair-lock", Line: "a test-and-set lock lets one thread overtake another repeatedly",
				Lesson: "The lock goes to the first CAS after a release. Thread 1 releases it and takes it again before thread 2, " +
					"which has been waiting, can react. A bypass is an entry by another thread during a wait. A fair lock allows " +
					"N-1 of them among N threads. This one has no limit, so a thread can starve, although mutual exclusion holds.",
				World: threadWorld("sync/unfair-lock"),
			},
			{
				Name: "ticket-lock", Line: "a ticket lock admits threads in the order of their arrival",
				Lesson: "A thread draws a ticket with an atomic ADD and spins until that ticket is served. Thread 1 draws its second " +
					"ticket after thread 2 has drawn its first, so they take turns. No thread is bypassed more than N-1 times.",
				World: threadWorld("sync/ticket-lock"),
			},
			{
				Name: "bakery", Line: "Lamport's bakery is a fair lock made of loads and stores",
				Lesson: "A thread chooses a number above all that it sees, and waits for every thread with a lower one. Here both " +
					"choose 1, and the lower thread id breaks the tie. The 'choosing' flag makes the others wait until a number " +
					"is stored. Without it, thread 2 could enter while thread 1 is about to store the number that wins the tie.",
				World: threadWorld("sync/bakery"),
			},
		},
	}
}
