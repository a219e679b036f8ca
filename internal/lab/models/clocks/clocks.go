// Package clocks has a process that timestamps its events, and three clocks for it to use.
package clocks

import (
	"strconv"
	"strings"
	"time"

	"weensydb/internal/protocols/clock"
)

// Clock is the timestamp of a process's latest event, from which the next one is computed.
// now is the time that the process has measured since it started.
type Clock[C any] interface {
	Tick(now time.Duration) C            // for a local event or a send
	Receive(now time.Duration, sent C) C // for the receipt of a message
	Before(other C) bool
	String() string
}

// Physical is a hardware clock. All start together, but each runs at its own rate.
type Physical struct{ Time time.Duration }

// Tick reads the clock. No two events of a process get the same reading.
func (c Physical) Tick(now time.Duration) Physical {
	return Physical{max(now.Round(time.Microsecond), c.Time+time.Microsecond)}
}

// Receive ignores the sender's clock, which may be ahead.
func (c Physical) Receive(now time.Duration, _ Physical) Physical { return c.Tick(now) }

// Before compares the readings.
func (c Physical) Before(other Physical) bool { return c.Time < other.Time }

// String returns a reading such as "95ms".
func (c Physical) String() string { return c.Time.String() }

// Lamport is a counter and the ID of its process.
type Lamport struct {
	Time clock.Lamport
	ID   int
}

// Tick adds 1 to the counter.
func (c Lamport) Tick(time.Duration) Lamport { return Lamport{c.Time.Tick(), c.ID} }

// Receive takes the larger of the two counters, and adds 1.
func (c Lamport) Receive(_ time.Duration, sent Lamport) Lamport {
	return Lamport{c.Time.Receive(sent.Time), c.ID}
}

// Before is a total order: the process ID breaks a tie.
func (c Lamport) Before(other Lamport) bool {
	return c.Time < other.Time || c.Time == other.Time && c.ID < other.ID
}

// String returns a timestamp such as "(3, process 2)".
func (c Lamport) String() string {
	return "(" + strconv.Itoa(int(c.Time)) + ", process " + strconv.Itoa(c.ID) + ")"
}

// Vector has a counter for each process.
type Vector struct {
	Time clock.Vector
	ID   int // from 1
}

// Tick adds 1 to the process's own counter.
func (c Vector) Tick(time.Duration) Vector { return Vector{c.Time.Tick(c.ID - 1), c.ID} }

// Receive takes the larger of each pair of counters, and adds 1 to the process's own.
func (c Vector) Receive(_ time.Duration, sent Vector) Vector {
	return Vector{c.Time.Receive(c.ID-1, sent.Time), c.ID}
}

// Before is a partial order: no counter is larger, and at least one is smaller.
func (c Vector) Before(other Vector) bool { return c.Time.Before(other.Time) }

// String returns a timestamp such as "[2 1 0]".
func (c Vector) String() string {
	var counters []string
	for _, n := range c.Time {
		counters = append(counters, strconv.FormatUint(n, 10))
	}
	return "[" + strings.Join(counters, " ") + "]"
}
