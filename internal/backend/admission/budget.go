package admission

import "sync/atomic"

// A Budget is the memory for requests and replies in flight. Usage decides what is admitted:
//
//	up to 1/2 of the limit   optional buffers, which only make a connection faster
//	up to 3/4                any request; beyond that, requests wait (queue.go)
//	up to the limit          small requests, which do not wait behind large ones
//	beyond                   one request at a time, the overdraft, which rules out deadlock
//
// While requests wait, memory is reclaimed from stalled connections (reclaim.go). All amounts are
// in bytes. The Take methods take no lock.
type Budget struct {
	limit    atomic.Int64
	request  atomic.Int64 // see SetMaxRequest
	lent     atomic.Int64 // retained bytes included
	retained atomic.Int64 // see Retain

	waitQueue
}

// smallRequest is the most that a request may hold and still bypass the queue.
const smallRequest = 128 << 10

// NewBudget returns a Budget of limit bytes.
func NewBudget(limit int64) *Budget {
	b := &Budget{}
	b.limit.Store(limit)
	return b
}

// Limit returns the size of b.
func (b *Budget) Limit() int64 { return b.limit.Load() }

// SetLimit changes the size of b. What is in use beyond it stays in use.
func (b *Budget) SetLimit(n int64) { b.limit.Store(n) }

// MaxRequest returns the most that one request may hold. A larger one is refused.
func (b *Budget) MaxRequest() int64 { return max(b.Limit(), b.request.Load()) }

// SetMaxRequest lets the request that has the overdraft hold n bytes, even if that exceeds the limit.
func (b *Budget) SetMaxRequest(n int64) { b.request.Store(n) }

// Used returns how much is charged.
func (b *Budget) Used() int64 { return b.lent.Load() }

// Retained returns the part of Used that Retain has charged.
func (b *Budget) Retained() int64 { return b.retained.Load() }

// Waiters returns how many requests wait for memory.
func (b *Budget) Waiters() int64 { return int64(b.waiting.Load()) }

// Contended reports whether any request waits for memory.
func (b *Budget) Contended() bool { return b.waiting.Load() > 0 }

// Scarce reports whether connections should give up their optional buffers.
func (b *Budget) Scarce() bool { return b.lent.Load() > b.limit.Load()/2 || b.Contended() }

// Exhausted reports whether a large request would have to wait.
func (b *Budget) Exhausted() bool { return b.lent.Load() > b.admitLimit() || b.Contended() }

// Retain charges delta bytes for values that stay in memory only because they are still being sent.
func (b *Budget) Retain(delta int64) {
	b.retained.Add(delta)
	b.lent.Add(delta)
}

// TakeOptional charges n bytes that the caller can do without, if memory is plentiful.
func (b *Budget) TakeOptional(n int64) bool { return !b.Contended() && b.take(n, b.Limit()/2) }

// Take charges n bytes for a request, unless it has to wait for them.
func (b *Budget) Take(n int64) bool { return !b.Contended() && b.Borrow(n) }

// Borrow is Take for memory that belongs to no request, and so does not yield to waiters.
func (b *Budget) Borrow(n int64) bool { return b.take(n, b.admitLimit()) }

// TakeSmall charges n bytes ahead of any waiters, if the request is small with those that it holds.
func (b *Budget) TakeSmall(n, held int64) bool {
	return held+n <= smallRequest && b.take(n, b.ceiling())
}

// Force charges n bytes regardless of the limit, for what is in memory already.
func (b *Budget) Force(n int64) { b.lent.Add(n) }

// Refund returns n bytes.
func (b *Budget) Refund(n int64) {
	if n != 0 {
		b.lent.Add(-n)
	}
}

// admitLimit is the usage up to which a request of any size is admitted.
func (b *Budget) admitLimit() int64 { return b.Limit() / 4 * 3 }

// ceiling is the usage up to which small requests and the overdraft are admitted. It leaves out
// retained values, which a slow reader can keep for long; the sessions bound those.
func (b *Budget) ceiling() int64 { return b.Limit() + b.retained.Load() }

// take charges n bytes unless usage would exceed limit.
func (b *Budget) take(n, limit int64) bool {
	if b.lent.Add(n) > limit {
		b.lent.Add(-n)
		return false
	}
	return true
}
