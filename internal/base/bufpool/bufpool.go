// Package bufpool reuses buffers whose sizes are powers of two.
//
// A budget bounds the buffers that are in use. With a sync.Pool for each size, the free ones could
// take a whole budget per size. A Pool keeps large free buffers within what their budget has left.
package bufpool

import (
	"math/bits"
	"runtime"
	"sync"
)

// maxSmall is the largest buffer that is only kept in a sync.Pool, which takes no lock.
const maxSmall = 32 << 10

// A Pool holds free buffers. The zero Pool is empty and safe for concurrent use.
type Pool struct {
	// uncounted holds small buffers, and large ones whose memory was returned to the system, as *[]byte.
	uncounted [bits.UintSize]sync.Pool

	mu    sync.Mutex // guards the rest
	large [bits.UintSize]stack
	bytes int64 // in large
	aging bool  // age will run after the next garbage collection
}

// A stack holds the resident free buffers of one size.
type stack struct {
	buffers [][]byte
	unused  int // so many at the bottom were not needed since the last garbage collection
}

// Size returns the capacity of a buffer for n bytes, which must be positive.
func Size(n int) int { return 1 << class(n) }

func class(n int) int { return bits.Len(uint(n - 1)) }

// Get returns an empty buffer whose capacity is Size(n). Its content is arbitrary. spare returns what the
// budget has left after this buffer, in bytes: free buffers beyond it are released.
func (p *Pool) Get(n int, spare func() int64) []byte {
	c := class(n)
	if n > maxSmall {
		if buf := p.pop(c); buf != nil {
			return buf
		}
		p.trim(spare())
	}
	if buf, ok := p.uncounted[c].Get().(*[]byte); ok {
		return (*buf)[:0]
	}
	p.trim(spare())
	return make([]byte, 0, 1<<c)
}

// Put takes a buffer from Get that is no longer used.
func (p *Pool) Put(buf []byte) {
	if cap(buf) <= maxSmall {
		p.putUncounted(buf)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	s := &p.large[class(cap(buf))]
	s.buffers = append(s.buffers, buf[:0])
	p.bytes += int64(cap(buf))
	p.ageAfterCollection()
}

func (p *Pool) putUncounted(buf []byte) {
	kept := buf // with &buf, an inlined call would allocate even on paths that do not reach it
	p.uncounted[class(cap(buf))].Put(&kept)
}

// trim releases large free buffers until they take at most spare bytes.
func (p *Pool) trim(spare int64) {
	for buf := p.popExcess(spare); buf != nil; buf = p.popExcess(spare) {
		if discard(buf[:cap(buf)]) {
			p.putUncounted(buf)
		}
	}
}

func (p *Pool) pop(class int) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.popLocked(class)
}

// popExcess removes a buffer if there are more than spare bytes: the smallest that covers the
// excess, or else the largest.
func (p *Pool) popExcess(spare int64) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	excess := p.bytes - max(spare, 0)
	if excess <= 0 {
		return nil
	}
	chosen := 0
	for c := range p.large {
		if len(p.large[c].buffers) == 0 {
			continue
		}
		chosen = c
		if 1<<c >= excess {
			break
		}
	}
	return p.popLocked(chosen)
}

func (p *Pool) popLocked(class int) []byte {
	s := &p.large[class]
	last := len(s.buffers) - 1
	if last < 0 {
		return nil
	}
	buf := s.buffers[last]
	s.buffers[last] = nil
	s.buffers = s.buffers[:last]
	s.unused = min(s.unused, last)
	p.bytes -= int64(cap(buf))
	return buf
}

// ageAfterCollection has age called once. The caller holds mu.
func (p *Pool) ageAfterCollection() {
	if !p.aging {
		p.aging = true
		sentinel := new(*Pool) // a type with pointers, which does not share its memory block
		runtime.AddCleanup(sentinel, (*Pool).age, p)
	}
}

// age drops as many buffers as were not needed between two garbage collections, like a sync.Pool.
func (p *Pool) age() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.large {
		s := &p.large[c]
		for range s.unused {
			p.popLocked(c)
		}
		s.unused = len(s.buffers)
	}
	p.aging = false
	if p.bytes > 0 {
		p.ageAfterCollection()
	}
}
