package threads

import (
	"context"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"

	"weensydb/internal/base/chans"
)

// round is one execution of a Program on goroutines. Variables are atomic even in the faulty
// programs, so these have race conditions but no data race, whose result Go leaves undefined.
type round struct {
	program *Program
	values  []atomic.Int64  // by cell
	mutexes []sync.Mutex    // by cell
	wake    []chan struct{} // by thread, for a Signal
	stopped chan struct{}   // closed after a deadlock or a cancellation
	retries atomic.Int64

	mu         sync.Mutex // guards the rest; never held while waiting for one of mutexes
	monitor               // a thread is listed as a holder only while it holds the mutex
	unfinished int
	peaks      map[Limit]int
	violation  Violation // the first
	deadlocked Graph     // the graph at the moment of a deadlock
}

// runRound returns when all threads have ended, and reports whether they ran to completion.
func (p *Program) runRound(ctx context.Context) (r *round, completed bool) {
	r = &round{
		program: p, values: make([]atomic.Int64, len(p.cells)), mutexes: make([]sync.Mutex, len(p.cells)),
		stopped: make(chan struct{}), unfinished: len(p.threads), peaks: map[Limit]int{},
	}
	r.holders = make([]int, len(p.cells))
	for i, c := range p.cells {
		r.values[i].Store(int64(c.initial))
	}
	for range len(p.threads) + 1 {
		r.wake = append(r.wake, make(chan struct{}, 1))
	}
	start, done := make(chan struct{}), make(chan struct{}, len(p.threads))
	for i, code := range p.threads {
		go func() {
			defer func() { done <- struct{}{} }()
			<-start
			for t := (&Thread{ID: i + 1, on: goroutine{r, i + 1}}); t.Iteration < code.times; t.Iteration++ {
				code.body(t)
			}
			r.update(func() { r.unfinished-- })
		}()
	}
	close(start)
	for running, cancelled := len(p.threads), ctx.Done(); running > 0; {
		select {
		case <-done:
			running--
		case <-cancelled:
			r.mu.Lock()
			r.stopLocked()
			r.mu.Unlock()
			cancelled = nil
		}
	}
	return r, r.unfinished == 0
}

// update changes the monitor and looks for a deadlock. It ends the goroutine if the round has stopped.
func (r *round) update(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.exitIfStopped()
	change()
	if r.deadlockedLocked() {
		r.deadlocked = r.graph(r.program)
		r.violateLocked(Violation{Progress, r.deadlock(r.program).Error()})
		r.stopLocked()
	}
}

// deadlockedLocked reports whether every unfinished thread waits for something that only
// another thread could provide.
func (r *round) deadlockedLocked() bool {
	for _, w := range r.waiters {
		if w.kind == opLock && r.holders[w.cell] == 0 || w.kind == opSpin && r.load(w.cell) != w.a {
			return false
		}
	}
	return r.unfinished > 0 && len(r.waiters) == r.unfinished
}

func (r *round) violateLocked(v Violation) {
	if r.violation == (Violation{}) {
		r.violation = v
	}
}

// stopLocked ends the round. It releases all mutexes, so that blocked goroutines can exit.
func (r *round) stopLocked() {
	if chans.IsClosed(r.stopped) {
		return
	}
	close(r.stopped)
	for cell, holder := range r.holders {
		if holder != 0 {
			r.unlockLocked(cell)
		}
	}
}

func (r *round) exitIfStopped() {
	if chans.IsClosed(r.stopped) {
		runtime.Goexit()
	}
}

func (r *round) load(cell int) int { return int(r.values[cell].Load()) }

func (r *round) unlockLocked(cell int) {
	r.holders[cell] = 0
	r.mutexes[cell].Unlock()
}

// goroutine is the back end of one thread of a round.
type goroutine struct {
	*round
	id int
}

// yieldOdds is how rarely a thread yields before an operation. Without yielding, a short thread
// finishes before the next one starts, and a race needs millions of rounds to show.
const yieldOdds = 4

func (g goroutine) do(o op) int {
	if o.kind == opYield || rand.IntN(yieldOdds) == 0 {
		g.exitIfStopped()
		runtime.Gosched()
	}
	switch o.kind {
	case opLoad:
		return g.load(o.cell)
	case opStore:
		g.values[o.cell].Store(int64(o.a))
	case opAdd:
		return int(g.values[o.cell].Add(int64(o.a)))
	case opCAS:
		return bit(g.values[o.cell].CompareAndSwap(int64(o.a), int64(o.b)))
	case opSpin:
		return g.spin(o)
	case opLock:
		g.update(func() { g.block(g.id, o) })
		g.mutexes[o.cell].Lock()
		g.acquired(o.cell)
	case opTryLock:
		if !g.mutexes[o.cell].TryLock() {
			return 0
		}
		g.acquired(o.cell)
	case opUnlock:
		g.update(func() { g.unlockLocked(o.cell) })
	case opWait, opSleep:
		g.sleep(o)
	case opSignal:
		g.update(func() {
			if sleeper := g.next(o.cell); sleeper != 0 {
				g.wake[sleeper] <- struct{}{}
			}
		})
	case opRetry:
		g.retries.Add(1)
	}
	return 1
}

// acquired records that the thread holds a mutex, or passes it on if the round has stopped.
func (g goroutine) acquired(cell int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if chans.IsClosed(g.stopped) {
		g.mutexes[cell].Unlock()
		runtime.Goexit()
	}
	g.unblock(g.id)
	g.holders[cell] = g.id
}

func (g goroutine) sleep(o op) {
	g.update(func() {
		g.block(g.id, o)
		if o.kind == opWait {
			g.unlockLocked(int(g.program.cells[o.cell].mutex))
		}
	})
	select {
	case <-g.wake[g.id]:
	case <-g.stopped:
		runtime.Goexit()
	}
}

// spin reads under the monitor's lock, so that a thread that has seen a change never counts as blocked.
func (g goroutine) spin(o op) int {
	g.update(func() { g.block(g.id, o) })
	n := o.a
	for n == o.a {
		runtime.Gosched()
		g.update(func() {
			if n = g.load(o.cell); n != o.a {
				g.unblock(g.id)
			}
		})
	}
	return n
}

// observe ends the round at a negative value, after which the thread's code may not be able to go on.
func (g goroutine) observe(l Limit, n int) {
	g.update(func() {
		g.peaks[l] = max(g.peaks[l], n)
		g.violateLocked(l.check(n))
		if n < 0 {
			g.stopLocked()
		}
	})
	g.exitIfStopped()
}
