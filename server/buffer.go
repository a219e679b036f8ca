package server

import (
	"math/bits"
	"sync"
	"sync/atomic"
)

// Buffers is the memory budget for requests and replies in flight. It covers everything that a
// connection holds beyond smallBuffer in each direction. Usage decides what is admitted:
//
//	up to 1/2 of the limit   optional buffers, which only make a connection faster
//	up to 3/4                any request; beyond that, requests wait (admission.go)
//	up to the limit          small requests, which do not wait behind large ones
//	beyond                   one request at a time, the overdraft, which rules out deadlock
//
// While requests wait, memory is reclaimed from stalled connections (reclaim.go).
type Buffers struct {
	limit    atomic.Int64  // bytes
	lent     atomic.Int64  // bytes, retained ones included
	retained atomic.Int64  // bytes; see Retain
	pools    [32]sync.Pool // of *[]byte, by the binary logarithm of their size

	admission
}

// smallBuffer is what a connection may hold for either direction without asking:
// the number of connections bounds it. In bytes.
const smallBuffer = 2 << 10

// NewBuffers returns a budget of limit bytes.
func NewBuffers(limit int64) *Buffers {
	b := &Buffers{}
	b.limit.Store(limit)
	return b
}

// Limit returns the bound, in bytes.
func (b *Buffers) Limit() int64 { return b.limit.Load() }

// SetLimit changes the bound. What is lent beyond it stays lent.
func (b *Buffers) SetLimit(n int64) { b.limit.Store(n) }

// Retain charges delta bytes for values that stay in memory only because they are still being
// sent. Pass it to store.Arena.ChargeRetained.
func (b *Buffers) Retain(delta int64) {
	b.retained.Add(delta)
	b.lent.Add(delta)
}

// admitLimit is the usage up to which a request of any size is admitted.
func (b *Buffers) admitLimit() int64 { return b.Limit() / 4 * 3 }

// ceiling is the usage up to which small requests and the overdraft are admitted. It leaves out
// retained values, which a slow reader can keep for long; Session.mayStream bounds those.
func (b *Buffers) ceiling() int64 { return b.Limit() + b.retained.Load() }

// contended reports whether any request is waiting for memory.
func (b *Buffers) contended() bool { return b.waiting.Load() > 0 }

// scarce reports whether connections should give up their optional buffers.
func (b *Buffers) scarce() bool { return b.lent.Load() > b.limit.Load()/2 || b.contended() }

// take charges n bytes unless usage would exceed limit.
func (b *Buffers) take(n, limit int64) bool {
	if b.lent.Add(n) > limit {
		b.lent.Add(-n)
		return false
	}
	return true
}

// refund returns n bytes to the budget.
func (b *Buffers) refund(n int64) {
	if n != 0 {
		b.lent.Add(-n)
	}
}

// maxBuffer is the largest buffer: room for an item of the largest kind.
const maxBuffer = 1 << 30

// lend returns an optional buffer for at least n bytes, or nil if memory is scarce. It always
// succeeds up to smallBuffer.
func (b *Buffers) lend(n int) []byte {
	if n > smallBuffer && (n > maxBuffer || b.contended() || !b.take(bufferCost(n), b.Limit()/2)) {
		return nil
	}
	return b.allocate(n)
}

// force is lend regardless of the limit, for a few KiB or for bytes that are in memory already.
func (b *Buffers) force(n int) []byte {
	b.lent.Add(bufferCost(n))
	return b.allocate(n)
}

// allocate returns an empty buffer for at least n bytes. The caller has charged bufferCost(n).
func (b *Buffers) allocate(n int) []byte {
	class := sizeClass(n)
	if p, ok := b.pools[class].Get().(*[]byte); ok {
		return (*p)[:0]
	}
	return make([]byte, 0, 1<<class)
}

// giveBack takes a buffer that was lent, or nil.
func (b *Buffers) giveBack(buf []byte) {
	if cap(buf) == 0 {
		return
	}
	if cap(buf) < smallBuffer || cap(buf)&(cap(buf)-1) != 0 {
		panic("server: released a buffer that was not borrowed")
	}
	b.refund(bufferCost(cap(buf)))
	kept := buf // with &buf, a call that gives back nothing would allocate too
	b.pools[sizeClass(cap(buf))].Put(&kept)
}

func sizeClass(n int) int { return bits.Len(uint(max(n, smallBuffer) - 1)) }

// bufferCost is what a buffer for n bytes is charged.
func bufferCost(n int) int64 { return 1<<sizeClass(n) - smallBuffer }
