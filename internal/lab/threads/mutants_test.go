package threads

import (
	"testing"

	"weensydb/internal/testutil"
)

// bakeryWithoutChoosing does not wait for a thread that is still choosing its number.
type bakeryWithoutChoosing struct{ bakery }

func (l bakeryWithoutChoosing) use(t *Thread, s section) {
	ticket, other := l.doorway(t), 2-t.ID
	s.arrive(t)
	t.Await(l.number[other], func(n int) bool { return n == 0 || n > ticket || n == ticket && t.ID == 1 })
	s.criticalSection(t)
	t.Store(l.number[t.ID-1], 0)
}

// bakeryWithoutTieBreak lets two threads with the same number wait for each other.
type bakeryWithoutTieBreak struct{ bakery }

func (l bakeryWithoutTieBreak) use(t *Thread, s section) {
	ticket, other := l.doorway(t), 2-t.ID
	s.arrive(t)
	t.Await(l.choosing[other], isZero)
	t.Await(l.number[other], func(n int) bool { return n == 0 || n > ticket })
	s.criticalSection(t)
	t.Store(l.number[t.ID-1], 0)
}

// sharedTickets draws a ticket in two steps.
type sharedTickets struct{ ticketLock }

func (l sharedTickets) use(t *Thread, s section) {
	ticket := t.Load(l.next)
	t.Store(l.next, ticket+1)
	s.arrive(t)
	t.Await(l.serving, equals(ticket))
	s.criticalSection(t)
	t.Add(l.serving, 1)
}

// A waitFunc is called with the mutex of c held. It should return with it held and ready true.
type waitFunc func(t *Thread, c Cond, ready func() bool)

// buffer is the producer and consumers, with this wait in the consumers.
func (wait waitFunc) buffer(s Size) *Program {
	return producerConsumer(produce, func(t *Thread, b *buffer) {
		t.Lock(b.mutex)
		wait(t, b.notEmpty, func() bool { return t.Load(b.count) > 0 })
		item := b.take(t)
		t.Signal(b.notFull)
		t.Unlock(b.mutex)
		t.Add(b.sum, item)
	})(s)
}

// semaphore is a pool of one permit, with this wait in the operation P.
func (wait waitFunc) semaphore(size Size) *Program {
	return pool(1, func(t *Thread, r resource) {
		s := r.semaphore
		t.Lock(s.mutex)
		wait(t, s.available, func() bool { return t.Load(s.permits) > 0 })
		t.Add(s.permits, -1)
		t.Unlock(s.mutex)
		t.Observe(r.capacity, t.Add(r.inside, 1))
		t.Add(r.inside, -1)
		release(t, s)
	})(size)
}

func unlockThenSleep(t *Thread, c Cond, ready func() bool) {
	for !ready() {
		t.Unlock(c.mutex)
		t.Sleep(c)
		t.Lock(c.mutex)
	}
}

func waitOnce(t *Thread, c Cond, ready func() bool) {
	if !ready() {
		t.Wait(c)
	}
}

func sleepHoldingMutex(t *Thread, c Cond, ready func() bool) {
	for !ready() {
		t.Sleep(c)
	}
}

func releaseWithoutRecheck(t *Thread, from, to player) {
	t.Lock(from.mutex)
	n := t.Load(from.balls)
	t.Unlock(from.mutex)
	if n > 0 {
		t.Lock(min(from.mutex, to.mutex))
		t.Lock(max(from.mutex, to.mutex))
		move(t, from, to, n)
		t.Unlock(to.mutex)
		t.Unlock(from.mutex)
	}
}

func casResultIgnored(t *Thread, s show) {
	if n := t.Load(s.seats); n > 0 {
		t.CAS(s.seats, n, n-1)
		t.Observe(s.capacity, t.Add(s.sold, 1))
	}
}

// receiveUnlocked copies a message that its sender may still be writing.
func receiveUnlocked(b *mailbox, t *Thread) message {
	slot := t.Add(b.head, 1) - 1
	t.Await(b.from[slot], func(n int) bool { return n != 0 })
	return message{t.Load(b.from[slot]), t.Load(b.body[slot])}
}

// receiveNewest treats the mailbox as a stack.
func receiveNewest(b *mailbox, t *Thread) message {
	t.Lock(b.mutex)
	b.peek(t)
	slot := t.Add(b.tail, -1)
	m := message{t.Load(b.from[slot]), t.Load(b.body[slot])}
	t.Unlock(b.mutex)
	return m
}

// openThenCheckPath checks the path instead of the open file.
func openThenCheckPath(t *Thread, fs fileSystem) {
	if f := fs.files[t.Load(fs.path)]; t.Load(fs.files[t.Load(fs.path)].userMayWrite) == 1 {
		t.Add(f.writes, 1)
	}
}

// TestExploreCatches explores a mutant of each correct algorithm.
func TestExploreCatches(t *testing.T) {
	testutil.Sequential(t)
	lock := func(mutate func(*Program, int) spinLock) *Program { return contend(mutate)(Size{2, 1}) }
	for _, c := range []struct {
		name     string
		mutant   *Program
		violates string
	}{
		{"bakery without choosing", lock(func(p *Program, n int) spinLock { return bakeryWithoutChoosing{newBakery(p, n).(bakery)} }), mutualExclusion},
		{"bakery without tie-break", lock(func(p *Program, n int) spinLock { return bakeryWithoutTieBreak{newBakery(p, n).(bakery)} }), Progress},
		{"ticket drawn in two steps", lock(func(p *Program, n int) spinLock { return sharedTickets{newTicketLock(p, n).(ticketLock)} }), mutualExclusion},
		{"buffer with if for for", waitFunc(waitOnce).buffer(Size{3, 1}), withinCapacity},
		{"buffer that sleeps with its mutex", waitFunc(sleepHoldingMutex).buffer(Size{2, 1}), Progress},
		{"semaphore with if for for", waitFunc(waitOnce).semaphore(Size{2, 2}), withinPermits},
		{"semaphore that unlocks, then sleeps", waitFunc(unlockThenSleep).semaphore(Size{2, 1}), Progress},
		{"release without re-check", ballGame(releaseWithoutRecheck)(Size{3, 1}), ballsConserved},
		{"cas whose result is ignored", boxOffice(casResultIgnored)(Size{2, 1}), noOversell},
		{"receive without the mutex", delivery(1, receiveUnlocked)(Size{2, 1}), deliveredWhole},
		{"receive of the newest message", delivery(1, receiveNewest)(Size{2, 2}), deliveredInOrder},
		{"open, then check the path", privilegedWriter(openThenCheckPath)(Size{2, 2}), passwordsIntact},
		{"right fork first", philosophers(func(t *Thread, s seat) { dine(t, seat{s.right, s.left, s.meals}) })(Size{3, 1}), Progress},
	} {
		t.Run(c.name, func(t *testing.T) { explore(t, c.mutant, c.violates) })
	}
}

// TestProgressCatchesLivelock: threads that retry in step, without backing off, never finish.
func TestProgressCatchesLivelock(t *testing.T) {
	testutil.Sequential(t)
	for _, backoff := range []bool{false, true} {
		p := ballGame(func(t *Thread, from, to player) {
			for !tryPass(t, from, to) {
				if backoff {
					t.Backoff()
				}
			}
		})(Size{2, 1})
		if _, f := p.World().Trace(1, nil); (invariant(f) == Progress) == backoff {
			t.Errorf("backoff %v: %v", backoff, f)
		}
	}
}
