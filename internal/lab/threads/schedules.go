package threads

import (
	"fmt"
	"path"
	"runtime"
	"slices"
	"strings"

	"weensydb/machine"
	"weensydb/trace"
)

// Schedules is every state that a Program can reach, as a graph. An edge is one operation of one thread.
type Schedules struct {
	Cells     []CellName `json:"cells"`
	Positions []Position `json:"positions"`
	States    []Snapshot `json:"states"` // the first is the initial one
}

// CellName describes a variable, a mutex or a condition variable.
type CellName struct {
	Name  string `json:"name"`
	Class string `json:"class"`
}

// Position is where a thread is. The zero value is its end.
type Position struct {
	Stack   []Line `json:"stack,omitempty"` // the outermost call first
	Kind    string `json:"kind,omitempty"`  // of its next operation, or of the one in which it is blocked
	Cell    int    `json:"cell"`            // of that operation; -1 if it has none
	Values  []int  `json:"values,omitempty"`
	Blocked bool   `json:"blocked,omitempty"`
	Stopped bool   `json:"stopped,omitempty"` // it has violated an invariant
}

// Line is a line of a file of this package.
type Line struct {
	File   string `json:"file"`
	Number int    `json:"line"`
}

// Snapshot is one state.
type Snapshot struct {
	Threads []int  `json:"threads"` // indexes in Positions
	Cells   []int  `json:"cells"`   // the value of a variable, or the holder of a mutex
	Next    []int  `json:"next"`    // by thread: the state after its operation, or 0 if it cannot run
	Failure string `json:"failure,omitempty"`
}

// Schedules explores the program. It runs the cores of the simulator, but replies arrive at once.
func (p *Program) Schedules() *Schedules {
	all := new(Schedules)
	for _, c := range p.cells {
		all.Cells = append(all.Cells, CellName{c.name, [...]string{"variable", "mutex", "condition"}[c.class]})
	}
	var queue []*execution
	states, positions := map[string]int{}, map[string]int{}
	visit := func(e *execution) int { return intern(states, e.key(), &queue, e) }
	visit(newExecution(p))
	for i := 0; i < len(queue); i++ {
		e := queue[i]
		state := Snapshot{Cells: e.cells(), Next: make([]int, len(e.threads)), Failure: e.failure()}
		for t := range e.threads {
			at := e.position(t)
			state.Threads = append(state.Threads, intern(positions, fmt.Sprint(at), &all.Positions, at))
			if state.Failure == "" && e.runnable(t) {
				state.Next[t] = visit(e.after(t))
			}
		}
		all.States = append(all.States, state)
	}
	return all
}

// intern returns the index in list of the value with a key, and appends the value if it is new.
func intern[T any](indexes map[string]int, key string, list *[]T, value T) int {
	if _, known := indexes[key]; !known {
		indexes[key] = len(*list)
		*list = append(*list, value)
	}
	return indexes[key]
}

// Turns returns the threads of a simulated run's operations, in the order in which they took effect.
func Turns(events []trace.Event) (threads []int) {
	for _, e := range events {
		if e.Node == memoryNode && e.Kind == trace.Receive {
			threads = append(threads, number(string(e.Message.From)))
		}
	}
	return threads
}

// An execution is a program between two operations. Its threads are indexed from 0.
type execution struct {
	memory  *memoryCore
	threads []*threadCore
	stacks  [][]Line
}

func newExecution(p *Program) *execution {
	program := func() *Program { return p }
	e := &execution{memory: newMemory(program), stacks: make([][]Line, len(p.threads))}
	for t := range p.threads {
		e.threads = append(e.threads, &threadCore{program: program, id: t + 1})
		e.advance(t)
	}
	return e
}

func (e *execution) advance(t int) {
	e.stacks[t] = nil
	e.threads[t].onPending = func() { e.stacks[t] = callers() }
	e.threads[t].advance()
	e.threads[t].onPending = nil
}

// after returns the execution after the next operation of a thread.
func (e *execution) after(t int) *execution {
	next := &execution{e.memory.Clone().(*memoryCore), slices.Clone(e.threads), slices.Clone(e.stacks)}
	next.memory.execute(t+1, e.threads[t].pending)
	for _, reply := range next.memory.replies {
		next.resume(reply)
	}
	next.memory.replies = nil
	return next
}

func (e *execution) resume(reply machine.Msg) {
	t := number(string(reply.To)) - 1
	e.threads[t] = e.threads[t].Clone().(*threadCore)
	e.threads[t].results = append(e.threads[t].results, result(&reply))
	e.advance(t)
}

func (e *execution) runnable(t int) bool {
	_, blocked := e.memory.waitsFor(t + 1)
	return e.threads[t].phase == running && !blocked
}

// key is equal for executions that have the same future.
func (e *execution) key() string {
	key := fmt.Append(nil, e.cells(), e.memory.waiters)
	for _, t := range e.threads {
		key = fmt.Append(key, ";", t.iteration, t.results)
	}
	return string(key)
}

func (e *execution) cells() []int {
	cells := slices.Clone(e.memory.values)
	for i, holder := range e.memory.holders {
		if holder != 0 {
			cells[i] = holder
		}
	}
	return cells
}

func (e *execution) position(t int) Position {
	if e.stacks[t] == nil {
		return Position{Stopped: e.threads[t].violation != Violation{}}
	}
	o := e.threads[t].pending
	at := Position{Stack: e.stacks[t], Kind: o.kind, Cell: o.cell, Blocked: !e.runnable(t)}
	switch o.kind {
	case opRetry, opYield:
		at.Cell = -1
	case opStore, opAdd:
		at.Values = []int{o.a}
	case opCAS:
		at.Values = []int{o.a, o.b}
	}
	return at
}

// failure describes the invariant that the execution has violated, if any.
func (e *execution) failure() string {
	p, stopped := e.memory.program(), true
	for t, core := range e.threads {
		if core.violation != (Violation{}) {
			return core.violation.Reason
		}
		stopped = stopped && !e.runnable(t)
	}
	if !stopped {
		return ""
	}
	if len(e.memory.waiters) > 0 {
		return e.memory.deadlock(p).Error()
	}
	if found, ok := p.total.check(func(v Var) int { return e.memory.values[v] }); !ok {
		return found.Error()
	}
	return ""
}

// callers returns the lines of the algorithm on the stack of a thread, the outermost first.
func callers() (stack []Line) {
	var counters [32]uintptr
	frames := runtime.CallersFrames(counters[:runtime.Callers(1, counters[:])])
	for {
		frame, more := frames.Next()
		if !more || strings.HasSuffix(frame.Function, "(*threadCore).advance") {
			break
		}
		file := path.Base(frame.File)
		isBackend := file == "schedules.go" || file == "replay.go" || file == "thread.go"
		isSetUp := len(stack) > 0 && strings.Contains(frame.Function, ".func") // a closure that calls the algorithm
		if !isBackend && !isSetUp {
			stack = append(stack, Line{file, frame.Line})
		}
	}
	slices.Reverse(stack)
	return stack
}
