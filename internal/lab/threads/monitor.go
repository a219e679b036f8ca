package threads

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"weensydb/internal/lab/finding"
)

// monitor records which thread holds each mutex, what each thread waits for, and the order in
// which threads have requested mutexes.
type monitor struct {
	holders []int    // by cell: a thread, or 0
	waiters []waiter // sorted by cell, and then by arrival
	nested  []nested // sorted
}

type waiter struct {
	thread int
	op
}

// nested says that a thread has requested one mutex while holding another.
type nested struct{ held, wanted, thread int }

func (a nested) compare(b nested) int {
	return cmp.Or(a.held-b.held, a.wanted-b.wanted, a.thread-b.thread)
}

func (m *monitor) clone() monitor {
	return monitor{slices.Clone(m.holders), slices.Clone(m.waiters), slices.Clone(m.nested)}
}

// block records that a thread waits for an operation to complete.
func (m *monitor) block(thread int, o op) {
	i, _ := slices.BinarySearchFunc(m.waiters, o.cell+1, func(w waiter, cell int) int { return w.cell - cell })
	m.waiters = slices.Insert(m.waiters, i, waiter{thread, o})
	if o.kind != opLock {
		return
	}
	for held, holder := range m.holders {
		if holder != thread {
			continue
		}
		n := nested{held, o.cell, thread}
		if i, known := slices.BinarySearchFunc(m.nested, n, nested.compare); !known {
			m.nested = slices.Insert(m.nested, i, n)
		}
	}
}

func (m *monitor) unblock(thread int) {
	m.waiters = slices.DeleteFunc(m.waiters, func(w waiter) bool { return w.thread == thread })
}

// next unblocks and returns the thread that has waited longest for a cell, or 0.
func (m *monitor) next(cell int) int {
	for _, w := range m.waiters {
		if w.cell == cell {
			m.unblock(w.thread)
			return w.thread
		}
	}
	return 0
}

// waitsFor returns the operation in which a thread is blocked.
func (m *monitor) waitsFor(thread int) (op, bool) {
	for _, w := range m.waiters {
		if w.thread == thread {
			return w.op, true
		}
	}
	return op{}, false
}

// graph returns the lock-order graph.
func (m *monitor) graph(p *Program) Graph {
	g := Graph{}
	for _, n := range m.nested {
		o, blocked := m.waitsFor(n.thread)
		waiting := blocked && o.cell == n.wanted && m.holders[n.held] == n.thread
		g = append(g, Edge{p.cells[n.held].name, p.cells[n.wanted].name, strconv.Itoa(n.thread), waiting})
	}
	return g
}

// deadlock describes a state in which every unfinished thread is blocked.
func (m *monitor) deadlock(p *Program) error {
	if cycle := m.graph(p).waiting().cycle(); cycle != nil {
		return finding.Deadlock{Cycle: append(cycle, cycle[0])}
	}
	var all []string
	for _, w := range m.waiters {
		verb := [...]string{variable: "spins on", mutex: "waits for", condition: "sleeps on"}[p.cells[w.cell].class]
		all = append(all, fmt.Sprintf("thread %d %s %q", w.thread, verb, p.cells[w.cell].name))
	}
	return fmt.Errorf("%s forever", strings.Join(all, ", "))
}
