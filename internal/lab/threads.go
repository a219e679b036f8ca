package lab

import (
	"weensydb/internal/lab/threads"
	"weensydb/sim"
)

// threadProtocols are the topics about threads that share memory.
var threadProtocols = []func() *Protocol{synchronization, philosophers, passTheBall, mailboxes}

// threadWorld returns the world of a program in package threads.
func threadWorld(name string) *sim.Scenario {
	example := threads.Examples[name]
	world := example.New(example.Small).World()
	world.Expect = example.Violates
	return world
}

// Facts that these topics share.
var (
	threadStates = Fact{"states", "Each numbered node is a thread, and its state is the operation that it calls. The node 'memory' " +
		"has the variables, and the holder and the waiters of each mutex."}
	threadFailures = Fact{"failure model", "The scheduler can preempt a thread at any point and for any time, which a delayed " +
		"message stands for. Nothing crashes, and operations take effect one at a time. 'weensydb lab explore NAME' tries " +
		"every interleaving, and 'weensydb lab run NAME --goroutines' runs the same code on real goroutines."}
)
