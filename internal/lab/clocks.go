package lab

import (
	"time"

	"weensydb/sim"
)

func eventOrder() *Protocol {
	return &Protocol{
		Name:  "clocks",
		Title: "Clocks: ordering events without a common time",
		Facts: []Fact{
			{"states", "A process shows the timestamp of its latest event. One event happened before another if steps within a " +
				"process and messages lead from the first to the second. If neither happened before the other, they are concurrent."},
			{"messages", "A customer (1) sends ORDER to a shop (2), which sends SHIP to a warehouse (3). Each carries the timestamp of its send."},
			{"cost", "No additional messages. A Lamport timestamp is a counter and a process ID; a vector has N counters for N processes."},
			{"failure model", "Hardware clocks start together and drift by up to 10%; real ones drift by about 0.001%. Messages may be " +
				"lost, delayed and duplicated. No process crashes."},
			{"limitations", "Logical clocks do not measure elapsed time, and miss causes outside the system, such as a phone call. " +
				"A process that restarts with its clock at zero breaks the order."},
			{"remedy", "Use Lamport timestamps for one agreed order, as ricart-agrawala does, and vectors to detect conflicting updates. " +
				"Keep the clock on disk if a process can restart."},
			{"source", "L. Lamport, Time, Clocks, and the Ordering of Events in a Distributed System, 1978. Vector clocks are due to " +
				"C. Fidge and F. Mattern (1988). The code is in internal/lab/models/clocks and internal/protocols/clock."},
		},
		Scenarios: []Scenario{
			{
				Name: "drift", Line: "by physical clocks, a message arrives before it is sent",
				Lesson: "The clock of process 2 runs 5% slow. Process 1 sends ORDER when its clock reads 99 ms. It arrives 1 ms later, " +
					"when the clock of process 2 reads 95 ms. A log sorted by these timestamps has the effect before its cause. " +
					"Synchronizing helps only while the clocks differ by less than a message takes. The scenario lamport cures this.",
				Faults:       slowClock,
				World:        in(drifting, timestamped(physicalClock, causesFirst), causesFirst),
				Unexplorable: "its result depends on the rates of the clocks, and an exploration does not vary them",
			},
			{
				Name: "lamport", Line: "Lamport timestamps with the process ID put all events in one order",
				Lesson: "A process adds 1 to a counter at each event. On a receipt it first takes the larger of its own counter and the " +
					"message's, so ORDER is sent at 2 and received at 3, however slow the hardware clock is. \"fill cart\" and " +
					"\"count stock\" both get 1. The process ID breaks the tie, so every process sorts the events in the same way.",
				Faults: slowClock,
				World:  in(drifting, timestamped(lamportClock, causesFirst, totalOrder), ""),
			},
			{
				Name: "lamport-concurrent", Line: "Lamport timestamps cannot detect concurrent events",
				Lesson: "No message links \"count stock\" and \"fill cart\", so they are concurrent. Their timestamps put \"fill cart\" " +
					"first, although it came 5 ms later. A cause always has the smaller timestamp, but a smaller timestamp does not " +
					"prove a cause. The scenario vector cures this.",
				World: in(drifting, timestamped(lamportClock, causesFirst, detectsConcurrency), detectsConcurrency),
			},
			{
				Name: "vector", Line: "vector clocks tell causes from concurrent events",
				Lesson: "A vector counts the known events of each process. \"send ORDER\" at [2 0 0] happened before \"receive SHIP\" at " +
					"[2 2 2], because none of its counters is larger. \"count stock\" at [0 0 1] and \"send SHIP\" at [2 2 0] each have " +
					"a larger counter, so process 3 reports that they are concurrent: the shop did not know the new count.",
				Faults: slowClock,
				World:  in(drifting, timestamped(vectorClock, causesFirst, detectsConcurrency), ""),
			},
		},
	}
}

const slowClock = "drift 2 by -5%"

var drifting = sim.Model{Drift: 0.1, Loss: 0.2, Repeat: 0.3, Delay: 20 * time.Millisecond}
