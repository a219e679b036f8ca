package store

import (
	"time"
)

// The ordered index is in the Go heap, and the Arena does not count it, so it can neither cause an eviction nor make
// a write fail. Instead, it shrinks to the memory that the items leave free, and what it can borrow from Buffers.

// Buffers is the memory of connections, in bytes. No method blocks.
type Buffers interface {
	Limit() int64
	Used() int64
	Contended() bool // reports whether requests wait for memory
	Force(n int64)   // charges n bytes, or returns them if n is negative
}

// OrderTick is the time between two calls of AgeOrder.
const OrderTick = 100 * time.Millisecond

// orderLife is how long a window is kept without being used.
const orderLife = 10 * time.Minute

// maxCuts limits the leaves that are given up while the order is locked.
const maxCuts = 256

// age returns the time since w was used, in seconds.
func (w *window) age() int64 { return int64(time.Duration(w.idle.Load()) * OrderTick / time.Second) }

func (o *order) bytes() int64 {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return o.bytesLocked()
}

func (o *order) bytesLocked() (bytes int64) {
	for _, w := range o.windows {
		bytes += w.Bytes()
	}
	return bytes
}

// creditLocked returns how much the order may borrow. Connections take optional buffers up to half of the limit, so
// they can take more, and the order then gives way. It keeps an eighth unless requests need that, because the scans of
// a long listing grow in number as its windows shrink.
func (o *order) creditLocked() int64 {
	if o.buffers == nil || o.buffers.Contended() {
		return 0
	}
	limit, others := o.buffers.Limit(), o.buffers.Used()-o.loan
	return max(min(limit/4, limit*3/8-others), min(limit/8, limit*5/8-others), 0)
}

// fitLocked follows each change of the windows. It shrinks them if memory is short, and reports whether more of that
// remains.
func (o *order) fitLocked() (more bool) {
	free, credit := o.arena.Free(), o.creditLocked()
	excess := o.bytesLocked() - free - credit
	for cuts := 0; excess > 0 && !more; cuts++ {
		w := o.costliestLocked()
		if w == nil {
			break
		}
		excess -= w.Bytes()
		w.Cut(w.reverse)
		excess += w.Bytes()
		more = cuts == maxCuts
	}
	bytes := o.bytesLocked()
	loan := max(0, bytes-free)
	if more { // No request must wait for the rest of the cuts.
		loan = min(loan, credit)
	}
	if loan != o.loan && o.buffers != nil {
		o.buffers.Force(loan - o.loan)
		o.loan = loan
	}
	o.heap.Set(bytes)
	o.publishLocked()
	return more
}

// leastWindow is the size to which a window can be forced, in bytes. Its Cursor then still advances.
const leastWindow = 16 << 10

// costliestLocked returns the window that must shrink first, or nil if none can.
func (o *order) costliestLocked() (costliest *window) {
	var most int64
	for _, w := range o.windows {
		if cost := w.Bytes() * (1 + w.age()); w.Bytes() > leastWindow && cost > most {
			costliest, most = w, cost
		}
	}
	return costliest
}

// OrderWork is sent to when the ordered index needs calls of TendOrder and AgeOrder.
func (t *Table) OrderWork() <-chan struct{} { return t.order.work }

// TendOrder takes a short step in the background work of the ordered index, and reports whether more remains. It should
// also be called when items have taken more memory.
func (t *Table) TendOrder() (more bool) {
	o := &t.order
	if o.spans.Load() == nil {
		return false
	}
	o.mu.Lock()
	more = o.fitLocked()
	w := o.unfinishedLocked(true)
	o.mu.Unlock()
	if w != nil && !more {
		t.fill(w, new(int))
	}
	return more || w != nil
}

// AgeOrder drops the parts of the ordered index that have long been unused, and reports whether any remain.
func (t *Table) AgeOrder() bool {
	o := &t.order
	o.mu.Lock()
	defer o.mu.Unlock()
	o.dropLocked(func(w *window) bool { return w.idle.Add(1) >= int32(orderLife/OrderTick) })
	o.fitLocked()
	return len(o.windows) > 0
}
