package threads

// Invariants of the counters.
const (
	noLostUpdate = "no update is lost"
	noOversell   = "no seat is sold twice"
)

// loadThenStore is what counter++ compiles to.
// It overwrites any update between its two steps.
func loadThenStore(t *Thread, counter Var) {
	n := t.Load(counter)
	t.Store(counter, n+1)
}

// atomicIncrement reads and writes in one step.
func atomicIncrement(t *Thread, counter Var) {
	t.Add(counter, 1)
}

// lockedIncrement makes both steps a critical section.
func lockedIncrement(t *Thread, mutex Mutex, counter Var) {
	t.Lock(mutex)
	n := t.Load(counter)
	t.Store(counter, n+1)
	t.Unlock(mutex)
}

// counter has every thread increment one variable.
func counter(increment func(*Thread, Var)) func(Size) *Program {
	return func(s Size) *Program {
		p := new(Program)
		v := p.newVar("counter", 0)
		p.spawn(s.Threads, s.Times, func(t *Thread) { increment(t, v) })
		p.expect(noLostUpdate, "counter", s.Threads*s.Times, v)
		return p
	}
}

// lockedCounter is counter with a mutex.
func lockedCounter(s Size) *Program {
	p := new(Program)
	m, v := p.newMutex("mutex"), p.newVar("counter", 0)
	p.spawn(s.Threads, s.Times, func(t *Thread) { lockedIncrement(t, m, v) })
	p.expect(noLostUpdate, "counter", s.Threads*s.Times, v)
	return p
}

// A show has seats for sale.
type show struct {
	seats, sold Var
	capacity    Limit // of sold
}

// checkThenUse is wrong although each step is atomic:
// the check can be out of date.
func checkThenUse(t *Thread, s show) {
	if t.Load(s.seats) > 0 { // check
		t.Add(s.seats, -1) // use
		sold := t.Add(s.sold, 1)
		t.Observe(s.capacity, sold)
	}
}

// compareAndSwap takes a seat only if the value that it
// checked is still current.
func compareAndSwap(t *Thread, s show) {
	n := t.Load(s.seats)
	for n > 0 && !t.CAS(s.seats, n, n-1) {
		t.CountRetry()
		n = t.Load(s.seats)
	}
	if n > 0 {
		sold := t.Add(s.sold, 1)
		t.Observe(s.capacity, sold)
	}
}

// boxOffice has twice as many customers as seats.
func boxOffice(sell func(*Thread, show)) func(Size) *Program {
	return func(size Size) *Program {
		p, stock := new(Program), size.Threads*size.Times/2
		s := show{p.newVar("seats", stock), p.newVar("sold", 0), p.newLimit(noOversell, "seats sold", stock)}
		p.spawn(size.Threads, size.Times, func(t *Thread) { sell(t, s) })
		p.expect("every seat is sold", "seats sold", stock, s.sold)
		return p
	}
}
