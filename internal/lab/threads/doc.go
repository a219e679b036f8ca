// Package threads contains the laboratory's programs for threads that share memory: the
// classic deadlocks, races and locks.
//
// Each algorithm is written once, as ordinary Go that calls the methods of a Thread, and runs
// on two back ends:
//
//	Program.World  in the simulator, which can explore every interleaving
//	Program.Run    on goroutines, with sync.Mutex and sync/atomic
//
// In the simulator each thread is a node, and so is the shared memory. An operation is a request
// to the memory and its reply, so a delayed message is a thread that the scheduler has preempted.
// Operations take effect one at a time: the memory is sequentially consistent.
//
// # Reading the package
//
// The algorithms are in counter.go, tocttou.go, buffer.go, semaphore.go, locks.go, mailbox.go,
// philosophers.go and passtheball.go; examples.go names them. They use thread.go and program.go.
//
// world.go, replay.go and memory.go are the simulated back end, and goroutines.go is the real one.
// Both keep track of waiting threads with monitor.go. graph.go draws the lock-order graph, and
// summary.go condenses a trace. schedules.go lists every state for the course, in which the student
// plays the scheduler.
package threads
