package threads

import (
	"fmt"

	"weensydb/internal/lab/finding"
)

// Progress names the liveness invariant that every thread finishes. A deadlock violates it.
const Progress = "progress"

// Program is a set of threads, the memory that they share, and their invariants.
type Program struct {
	cells   []cell
	threads []loop
	limits  []Limit
	total   total
}

// cell declares a variable, a mutex or a condition variable.
type cell struct {
	name    string
	class   class
	initial int   // of a variable
	mutex   Mutex // of a condition variable
}

type class int

const (
	variable class = iota
	mutex
	condition
)

// Var is a shared integer.
type Var int

// Mutex is a blocking lock.
type Mutex int

// Cond is a condition variable.
type Cond struct {
	cell  int
	mutex Mutex
}

func (p *Program) declare(c cell) int {
	p.cells = append(p.cells, c)
	return len(p.cells) - 1
}

func (p *Program) newVar(name string, initial int) Var {
	return Var(p.declare(cell{name: name, initial: initial}))
}

func (p *Program) newMutex(name string) Mutex {
	return Mutex(p.declare(cell{name: name, class: mutex}))
}

func (p *Program) newCond(name string, m Mutex) Cond {
	return Cond{p.declare(cell{name: name, class: condition, mutex: m}), m}
}

// loop is the code of a thread. No local variable survives an iteration.
type loop struct {
	times int
	body  func(*Thread)
}

// spawn adds n threads that each run body the given number of times.
func (p *Program) spawn(n, times int, body func(*Thread)) {
	for range n {
		p.threads = append(p.threads, loop{times, body})
	}
}

// Limit is a safety invariant: every observed value of a quantity is between 0 and a maximum.
type Limit struct {
	invariant, quantity string
	max                 int
}

func (p *Program) newLimit(invariant, quantity string, max int) Limit {
	p.limits = append(p.limits, Limit{invariant, quantity, max})
	return p.limits[len(p.limits)-1]
}

// check returns how n violates the limit, or the zero Violation.
func (l Limit) check(n int) Violation {
	if n >= 0 && n <= l.max {
		return Violation{}
	}
	return Violation{l.invariant, l.violatedBy(n).Error()}
}

// violatedBy describes a value that is outside the limit.
func (l Limit) violatedBy(n int) error {
	if l.max == 0 {
		return fmt.Errorf("%s: %d", l.quantity, n)
	}
	return finding.Excess{Quantity: l.quantity, Value: n, Limit: l.max}
}

// total is a safety invariant: when all threads have finished, some variables have a known sum.
type total struct {
	invariant, quantity string
	want                int
	vars                []Var
}

func (p *Program) expect(invariant, quantity string, want int, vars ...Var) {
	p.total = total{invariant, quantity, want, vars}
}

// check describes the sum, and reports whether it is the expected one.
func (t total) check(value func(Var) int) (found finding.Total, ok bool) {
	sum := 0
	for _, v := range t.vars {
		sum += value(v)
	}
	return finding.Total{Quantity: t.quantity, Value: sum, Expected: t.want}, sum == t.want
}

// Violation names an invariant that does not hold, and says why. The zero value means none.
type Violation struct{ Invariant, Reason string }
