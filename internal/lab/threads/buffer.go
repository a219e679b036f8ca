package threads

import "fmt"

const withinCapacity = "the buffer neither overflows nor underflows"

// buffer is a bounded queue in a ring of slots.
type buffer struct {
	mutex             Mutex // guards head, count and slots
	notFull, notEmpty Cond
	head, count       Var
	slots             []Var
	size              int   // of slots
	level             Limit // of count
	sum               Var   // of the items consumed
}

// produce waits for a free slot, and
// fills it.
func produce(t *Thread, b *buffer) {
	item := t.Iteration + 1
	t.Lock(b.mutex)
	for t.Load(b.count) == b.size {
		t.Wait(b.notFull)
	}
	b.put(t, item)
	t.Signal(b.notEmpty)
	t.Unlock(b.mutex)
}

// consume waits in a loop: another
// thread may take the item first.
func consume(t *Thread, b *buffer) {
	t.Lock(b.mutex)
	for t.Load(b.count) == 0 {
		t.Wait(b.notEmpty)
	}
	item := b.take(t)
	t.Signal(b.notFull)
	t.Unlock(b.mutex)
	t.Add(b.sum, item)
}

// produceWithSleep unlocks and sleeps in two steps.
func produceWithSleep(t *Thread, b *buffer) {
	item := t.Iteration + 1
	t.Lock(b.mutex)
	for t.Load(b.count) == b.size {
		t.Unlock(b.mutex)
		t.Sleep(b.notFull)
		t.Lock(b.mutex)
	}
	b.put(t, item)
	t.Signal(b.notEmpty)
	t.Unlock(b.mutex)
}

// consumeWithSleep misses a Signal between Unlock and Sleep.
func consumeWithSleep(t *Thread, b *buffer) {
	t.Lock(b.mutex)
	for t.Load(b.count) == 0 {
		t.Unlock(b.mutex)
		t.Sleep(b.notEmpty)
		t.Lock(b.mutex)
	}
	item := b.take(t)
	t.Signal(b.notFull)
	t.Unlock(b.mutex)
	t.Add(b.sum, item)
}

// put adds an item. The caller holds
// the mutex.
func (b *buffer) put(t *Thread, item int) {
	count := t.Add(b.count, 1)
	t.Observe(b.level, count)
	head := t.Load(b.head)
	tail := (head + count - 1) % b.size
	t.Store(b.slots[tail], item)
}

// take removes the oldest item. The
// caller holds the mutex.
func (b *buffer) take(t *Thread) int {
	count := t.Add(b.count, -1)
	t.Observe(b.level, count)
	head := t.Load(b.head)
	item := t.Load(b.slots[head])
	t.Store(b.head, (head+1)%b.size)
	return item
}

// producerConsumer has the last thread send the numbers from 1 upward to the other threads. The
// buffer has two slots, or one if each consumer takes only one item, so that it can be full.
func producerConsumer(producer, consumer func(*Thread, *buffer)) func(Size) *Program {
	return func(s Size) *Program {
		p, items, capacity := new(Program), (s.Threads-1)*s.Times, min(s.Times, 2)
		b := &buffer{mutex: p.newMutex("buffer"), head: p.newVar("head", 0), count: p.newVar("count", 0), size: capacity}
		b.notFull, b.notEmpty = p.newCond("not full", b.mutex), p.newCond("not empty", b.mutex)
		b.level = p.newLimit(withinCapacity, "items in the buffer", capacity)
		for i := range capacity {
			b.slots = append(b.slots, p.newVar(fmt.Sprint("slot ", i), 0))
		}
		b.sum = p.newVar("sum", 0)
		p.spawn(s.Threads-1, s.Times, func(t *Thread) { consumer(t, b) })
		p.spawn(1, items, func(t *Thread) { producer(t, b) })
		p.expect("every item is received once", "sum of the items received", items*(items+1)/2, b.sum)
		return p
	}
}
