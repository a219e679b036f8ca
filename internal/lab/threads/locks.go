package threads

import "fmt"

// Invariants of the locks.
const (
	mutualExclusion = "mutual exclusion"
	boundedWaiting  = "bounded waiting"
)

// A spinLock guards a section. Its method use acquires the lock, runs the critical section, and
// releases the lock. It calls arrive after the doorway: the first part of acquiring, which never
// blocks. A fair lock admits threads in doorway order.
type spinLock interface {
	use(t *Thread, s section)
}

func isZero(n int) bool { return n == 0 }

func equals(want int) func(int) bool { return func(n int) bool { return n == want } }

// testAndSet is unfair: it goes to whichever thread tries first after a release.
type testAndSet struct{ locked Var }

func newTestAndSet(p *Program, _ int) spinLock { return testAndSet{p.newVar("locked", 0)} }

// use spins until it changes locked from 0 to 1.
func (l testAndSet) use(t *Thread, s section) {
	acquired := t.CAS(l.locked, 0, 1)
	s.arrive(t)
	for !acquired {
		t.Await(l.locked, isZero) // spin
		acquired = t.CAS(l.locked, 0, 1)
	}
	s.criticalSection(t)
	t.Store(l.locked, 0) // release
}

// ticketLock serves threads in the order of their tickets.
type ticketLock struct{ next, serving Var }

func newTicketLock(p *Program, _ int) spinLock {
	return ticketLock{p.newVar("next ticket", 0), p.newVar("serving", 0)}
}

// use draws the next ticket, and spins until it is served.
func (l ticketLock) use(t *Thread, s section) {
	ticket := t.Add(l.next, 1) - 1
	s.arrive(t)
	t.Await(l.serving, equals(ticket)) // spin
	s.criticalSection(t)
	t.Add(l.serving, 1) // release
}

// bakery is Lamport's ticket lock, which needs only loads and stores. Thread i writes only
// choosing[i-1] and number[i-1].
type bakery struct{ choosing, number []Var }

func newBakery(p *Program, threads int) spinLock {
	var l bakery
	for id := 1; id <= threads; id++ {
		l.choosing = append(l.choosing, p.newVar(fmt.Sprint("choosing ", id), 0))
		l.number = append(l.number, p.newVar(fmt.Sprint("number ", id), 0))
	}
	return l
}

func (l bakery) use(t *Thread, s section) {
	ticket := l.doorway(t)
	s.arrive(t)
	l.wait(t, ticket)
	s.criticalSection(t)
	t.Store(l.number[t.ID-1], 0) // release
}

// doorway chooses a number above all that it sees.
func (l bakery) doorway(t *Thread) int {
	me, ticket := t.ID-1, 1
	t.Store(l.choosing[me], 1)
	for other := range l.number {
		if other != me {
			ticket = max(ticket, t.Load(l.number[other])+1)
		}
	}
	t.Store(l.number[me], ticket)
	t.Store(l.choosing[me], 0)
	return ticket
}

// wait lets each thread with a lower number go first.
func (l bakery) wait(t *Thread, ticket int) {
	me := t.ID - 1
	for other := range l.number {
		if other != me {
			t.Await(l.choosing[other], isZero)
			t.Await(l.number[other], behind(ticket, me, other))
		}
	}
}

// behind returns a test for the other thread's number: it has none, or comes after this thread.
// The lower index wins a tie.
func behind(ticket, me, other int) func(int) bool {
	return func(n int) bool { return n == 0 || n > ticket || n == ticket && other > me }
}

// A section is a critical section. A bypass is an entry by another thread between a thread's
// doorway and its own entry; a fair lock allows one for each other thread.
type section struct {
	inside, entries   Var
	holders, bypasses Limit
	before            int // entries when the thread arrived; each thread has its own copy
}

// arrive starts to count the threads that overtake this one.
func (s *section) arrive(t *Thread) {
	s.before = t.Load(s.entries)
}

// criticalSection checks that the thread is alone, and that few have overtaken it.
func (s *section) criticalSection(t *Thread) {
	inside := t.Add(s.inside, 1) // enters
	t.Observe(s.holders, inside)
	entries := t.Add(s.entries, 1)
	t.Observe(s.bypasses, entries-1-s.before)
	t.Add(s.inside, -1) // leaves
}

// contend has the threads enter a critical section.
func contend(newLock func(p *Program, threads int) spinLock) func(Size) *Program {
	return func(size Size) *Program {
		p := new(Program)
		lock := newLock(p, size.Threads)
		s := section{inside: p.newVar("inside", 0), entries: p.newVar("entries", 0)}
		s.holders = p.newLimit(mutualExclusion, "threads in the critical section", 1)
		s.bypasses = p.newLimit(boundedWaiting, "bypasses of a waiting thread", size.Threads-1)
		p.spawn(size.Threads, size.Times, func(t *Thread) { lock.use(t, s) })
		p.expect("every entry is counted", "entries", size.Threads*size.Times, s.entries)
		return p
	}
}
