package httpapi

import (
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// maxBatch is how many bytes a batchConn accepts while it is writing others.
const maxBatch = 32 << 10

// A batchConn combines writes once batching is set. net/http's HTTP/2 server writes the header, the
// message and the trailer of a reply separately, and those system calls would take much of the CPU
// time. The error of a batch closes the connection.
type batchConn struct {
	net.Conn
	batching atomic.Bool
	timeout  time.Duration // of a write

	mu      sync.Mutex
	changed sync.Cond
	pending *[]byte // or nil
	writing bool    // flush is running
	closed  bool
}

func newBatchConn(c net.Conn, timeout time.Duration) *batchConn {
	b := &batchConn{Conn: c, timeout: timeout}
	b.changed.L = &b.mu
	return b
}

var batches = sync.Pool{New: func() any { return new([]byte) }}

// NetConn returns the underlying connection, which can be closed without waiting for a batch.
func (b *batchConn) NetConn() net.Conn { return b.Conn }

// CloseWrite lets net/http end an HTTP/1 connection without a reset.
func (b *batchConn) CloseWrite() error {
	if c, ok := b.Conn.(interface{ CloseWrite() error }); ok {
		return c.CloseWrite()
	}
	return nil
}

func (b *batchConn) Write(p []byte) (int, error) {
	if !b.batching.Load() {
		return b.Conn.Write(p)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for !b.closed && b.pending != nil && len(*b.pending) >= maxBatch {
		b.changed.Wait()
	}
	if b.closed {
		return 0, net.ErrClosed
	}
	if b.pending == nil {
		b.pending = batches.Get().(*[]byte)
	}
	if *b.pending = append(*b.pending, p...); !b.writing {
		b.writing = true
		go b.flush()
	}
	return len(p), nil
}

// flush writes until nothing is pending.
func (b *batchConn) flush() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.pending != nil {
		for size := 0; size < len(*b.pending) && len(*b.pending) < maxBatch; { // until the other goroutines add nothing
			size = len(*b.pending)
			b.mu.Unlock()
			runtime.Gosched()
			b.mu.Lock()
		}
		batch, timeout := b.pending, b.timeout
		if b.pending = nil; b.closed {
			timeout = closeTimeout
		}
		b.changed.Broadcast()
		b.Conn.SetWriteDeadline(time.Now().Add(timeout))
		b.mu.Unlock()
		_, err := b.Conn.Write(*batch)
		*batch = (*batch)[:0]
		batches.Put(batch)
		b.mu.Lock()
		if err != nil {
			b.closed, b.pending = true, nil
		}
	}
	b.writing = false
	if b.closed {
		b.Conn.Close()
	}
	b.changed.Broadcast()
}

// Close does not wait for what is pending. That is sent within closeTimeout, or dropped.
func (b *batchConn) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	b.changed.Broadcast()
	if b.writing {
		return b.Conn.SetDeadline(time.Now().Add(closeTimeout))
	}
	return b.Conn.Close()
}

// ballast is never written, so it takes address space rather than memory. The items are outside the
// Go heap, which is so small without it that garbage would be collected every few hundred calls.
var ballast = sync.OnceValue(func() []byte { return make([]byte, 8<<20) })

// startBatching makes b combine its writes.
func (b *batchConn) startBatching() {
	ballast()
	b.batching.Store(true)
}
