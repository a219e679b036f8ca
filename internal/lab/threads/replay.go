package threads

import (
	"slices"
	"strings"

	"weensydb/machine"
)

// threadCore is a thread as a node of the simulator.
//
// A machine must be copyable, and a goroutine's stack is not. The state of a thread is therefore
// the list of results that its operations have returned in this iteration. To find the next
// operation, the core runs the iteration from the beginning, feeds it those results, and stops it
// at the first operation that has none.
type threadCore struct {
	program   func() *Program // a function, so that it is not part of the state's hash
	id        int
	phase     phase
	iteration int
	results   []int
	pending   op // while running
	violation Violation
	observed  int // the value that caused the violation

	onPending func() // if not nil, it is called on the thread's stack when the thread reaches pending
}

type phase int

const (
	idle phase = iota // before the command to start, and after a crash
	running
	finished
)

// Step starts the thread, or gives it the result of its pending operation.
func (c *threadCore) Step(e machine.Event) machine.Effects {
	switch {
	case e.Cmd != nil && c.phase == idle:
	case e.Msg != nil && c.phase == running && e.Msg.Clock == c.sequence(): // otherwise a duplicate
		c.results = append(c.results, result(e.Msg))
	default:
		return machine.Effects{}
	}
	c.advance()
	if c.phase != running || c.violation != (Violation{}) {
		return machine.Effects{}
	}
	body := []byte(c.program().operands(c.pending))
	return machine.Effects{Send: []machine.Msg{{To: memoryNode, Kind: c.pending.kind, Clock: c.sequence(), Body: body}}}
}

// sequence distinguishes the pending operation from the one before it.
func (c *threadCore) sequence() uint64 { return uint64(c.iteration)<<32 + uint64(len(c.results)) + 1 }

// suspended is the panic that unwinds the code of a thread.
type suspended struct{}

// advance runs the thread up to its next operation, a violation, or its end.
func (c *threadCore) advance() {
	defer func() {
		if p := recover(); p != nil && p != (suspended{}) {
			panic(p)
		}
	}()
	c.phase = running
	for code := c.program().threads[c.id-1]; c.iteration < code.times; c.iteration++ {
		code.body(&Thread{c.id, c.iteration, &replay{core: c}})
		c.results = nil
	}
	c.phase, c.pending = finished, op{}
}

// State says what the thread is doing.
func (c *threadCore) State() any {
	switch {
	case c.violation != Violation{}:
		return "sees " + c.violation.Reason
	case c.phase == idle:
		return "idle"
	case c.phase == finished:
		return "finished"
	}
	return "calls " + c.call()
}

func (c *threadCore) call() string {
	return strings.TrimSpace(c.pending.kind + " " + c.program().operands(c.pending))
}

// Clone copies the thread.
func (c *threadCore) Clone() machine.Machine {
	clone := *c
	clone.results = slices.Clone(c.results)
	return &clone
}

// replay is the back end of one call of advance.
type replay struct {
	core *threadCore
	used int // results
}

func (r *replay) do(o op) int {
	if r.used == len(r.core.results) {
		r.core.pending = o
		if r.core.onPending != nil {
			r.core.onPending()
		}
		panic(suspended{})
	}
	r.used++
	return r.core.results[r.used-1]
}

func (r *replay) observe(l Limit, n int) {
	if r.core.violation = l.check(n); r.core.violation != (Violation{}) {
		r.core.observed = n
		panic(suspended{})
	}
}
