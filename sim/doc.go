// Package sim is a deterministic simulator with fault injection. The same seed reproduces the same
// run.
//
// Applications do not need this package. It is for authors of protocols; "weensydb lab" runs the
// built-in ones.
//
// It has two parts. A [World] runs the cores of a protocol, each a machine.Machine, with a
// simulated clock, network and logs. A [Disk] simulates a file system for code that uses files,
// such as the write-ahead log.
//
// # The world
//
// A World has one queue of future events: message deliveries, timeouts, commands from programs, and
// the start and end of faults. It removes the earliest, advances the time to it, and passes it to a
// core, whose effects add further events.
//
//	         +-------------- queue, by time <-------------+
//	         |                                            |
//	         v                                            | latency, and faults
//	message, timer or command                             |
//	         |                                            |
//	         v                                            |
//	    core.Step --> persist --> send --> set timers --> notify --> the program
//	                 |         |       |              |               asks for more
//	                 +---------+-------+--------------+
//	                      the node may crash here
//
// A run uses one goroutine, and is determined by the scenario, the seed and the faults.
//
//   - Time jumps from one event to the next. A node's clock starts at an arbitrary value
//     after each restart, and may drift.
//   - The network has the latency Scenario.Latency, and loses messages only through faults.
//     A message to a node that is down is lost.
//   - A step's records are logged before its messages are sent. A crash in the middle keeps
//     a prefix of them: a torn tail. A lying disk silently loses all writes made during the
//     fault.
//   - A crash discards the core, its timers and its program's pending commands. A restart
//     creates a new core, and passes it the log.
//   - A pause stops a node without its noticing.
//
// # The script
//
// The faults of a run form a [Script], a text with one fault per line:
//
//	lose ann->server ADD 1                   the first ADD that ann sends to the server
//	delay ann->server ADD 2 by 40ms          later messages overtake it
//	crash server after send DONE 1 for 20ms  the reply is sent, but nothing after it
//	cut ann,ben<->server at 12ms for 1s
//	pause ben after row 14                   after the step that has row 14 of the trace
//
// A random run generates its Script from the seed, within the scenario's Model. Search replays a
// failed run with fewer and fewer faults, until every remaining one is necessary, and reports that
// minimal Script.
//
// # Writing a scenario
//
// A [Scenario] names the nodes, creates their cores, schedules the commands of their programs by
// time or in response to notices, and states the invariants. The package example is complete. There
// are three kinds of invariants:
//
//	Always   safety: checks the cores and the programs' notices after each step
//	Step     transitions: compares a core with its state before the step
//	Finally  liveness: checks the outcome once all faults have healed
//
// Prefer checking the notices (World.History) to inspecting the cores, because a faulty core may
// also misreport its own state.
//
// A scenario whose nodes need more than a log, such as a disk with delayed syncs, keeps that state
// in an Instance. It can be searched, but not explored.
//
// Run a scenario with both of these:
//
//	Search       many runs with random faults, to find rare combinations
//	Exploration  model checking: every interleaving of a small scenario with a few faults
//
// # Reading a failure
//
// A failure from a Search reports the invariant, a seed and a Script. Saved in a file, that text is
// a regression test, which Scenario.Replay runs. A failure from an Exploration has the shortest
// path to the violation instead. Failure.Trace shows either kind step by step, in the formats of
// package trace.
//
// # The disk
//
// A Disk is a directory with a visible and a durable version of all its state. A write changes the
// visible contents, and a sync makes them durable; SyncDir does the same for file names. It
// simulates two failures:
//
//	Crash  a power failure: any subset of the unsynced sectors persists, and any
//	       subset of the unsynced changes to names
//	Kill   the process ends but the machine keeps running: the next process sees
//	       all writes, but the unsynced ones are still not durable
//
// Both return the disk as the next process finds it. The old Disk rejects all further calls, so a
// leftover goroutine does no harm.
//
// # Terms
//
//	step     a core takes an event, and its effects are executed
//	life     an incarnation of a node, from a start to a crash
//	history  the notices of all programs, in order
//	inode    a file, independent of its name
//	sector   512 bytes, the unit that a disk writes atomically
//
// # Reading the package
//
// scenario.go defines a scenario, and world.go runs it: queue.go has the events, step.go a core's
// step, network.go and inject.go the faults, chance.go the random ones, and row.go those that
// follow a row of the trace. fault.go and parse.go are the script. search.go looks for failures,
// and shrink.go minimizes them. explore.go is the model checker, with its transitions in choice.go,
// state equality in clone.go and paths in path.go.
//
// disk.go has the Disk and its settings, directory.go and file.go the file system calls, and
// crash.go the loss of unsynced data. content.go lets a test read and modify files.
package sim
