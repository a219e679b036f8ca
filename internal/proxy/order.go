package proxy

import (
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/wire"
)

// Batches travel on different connections, so a later one can overtake an earlier one. That is harmless while the
// client of the earlier one awaits its replies, and it lets the writes to a hot key share an fsync. But a client that
// has sent a quiet write, or has closed its connection, takes the write for done, and may send its next request on
// another connection. That request has to wait.

// A writeOrder holds the unfinished batches with writes. The zero value is ready, and it is safe for concurrent use.
type writeOrder struct {
	entered atomic.Uint64 // changes under mu
	size    atomic.Int32  // of writers

	mu      sync.Mutex // guards writers, and the places of all batches that have entered
	writers []*place   // in no order
}

// A place is the position of a batch in a writeOrder.
type place struct {
	ended         *atomic.Bool // its client has ended the input; this also identifies the client
	keys, written keySet
	quiet         bool // it has a quiet write

	after uint64 // it follows the places up to this number
	since time.Time
	index int           // in writers, plus 1; 0 if it is not there
	left  chan struct{} // closed when it leaves; nil while nobody waits
}

// A keySet holds the hashes of keys. A collision only causes a needless wait.
type keySet struct {
	hashes []uint64
	all    bool
	sorted bool
}

var keySeed = maphash.MakeSeed()

func (s *keySet) add(key []byte) { s.hashes = append(s.hashes, maphash.Bytes(keySeed, key)) }
func (s *keySet) empty() bool    { return len(s.hashes) == 0 && !s.all }

func (s *keySet) sort() []uint64 {
	if !s.sorted {
		slices.Sort(s.hashes)
		s.sorted = true
	}
	return s.hashes
}

func (s *keySet) intersects(other *keySet) bool {
	if s.all || other.all {
		return !s.empty() && !other.empty()
	}
	few, many := s.sort(), other.sort()
	if len(few) > len(many) {
		few, many = many, few
	}
	return slices.ContainsFunc(few, func(hash uint64) bool {
		_, found := slices.BinarySearch(many, hash)
		return found
	})
}

// add notes the keys of q, which was parsed as r. It consumes r.Keys.
func (p *place) add(q request, r *wire.Request) {
	first := len(p.keys.hashes)
	if len(r.Key) > 0 {
		p.keys.add(r.Key)
	}
	switch r.Op {
	case wire.Get:
		for len(r.Keys) > 0 && r.NextKey() {
			p.keys.add(r.Key)
		}
	case wire.Exchange:
		p.keys.add(r.Key2)
	case wire.FlushAll:
		p.keys.all, p.written.all = true, true
	}
	if q.writes() {
		p.written.hashes = append(p.written.hashes, p.keys.hashes[first:]...)
		p.quiet = p.quiet || q.quiet()
	}
}

// enter puts p behind all batches so far. One with writes stays until leave.
func (o *writeOrder) enter(p *place) {
	if p.written.empty() {
		p.after = o.entered.Load()
		return
	}
	p.since = time.Now()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.size.Add(1)
	p.after = o.entered.Add(1) - 1
	o.writers = append(o.writers, p)
	p.index = len(o.writers)
}

// leave may be called more than once.
func (o *writeOrder) leave(p *place) {
	if p.since.IsZero() {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if p.index == 0 {
		return
	}
	last := len(o.writers) - 1
	o.writers[p.index-1] = o.writers[last]
	o.writers[last].index = p.index
	o.writers = slices.Delete(o.writers, last, last+1)
	o.size.Add(-1)
	p.index = 0
	if p.left != nil {
		close(p.left)
	}
}

// blocker returns a channel that is closed when a batch that p must wait for has left, or nil if there is none. If
// certain is false, it has only found an overdue one, whose client may have closed its connection just now.
func (o *writeOrder) blocker(p *place) (left <-chan struct{}, certain bool) {
	if o.size.Load() == 0 {
		return nil, false
	}
	overdue := time.Now().Add(-patience)
	var found *place
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, w := range o.writers {
		earlier := w.after < p.after && w.ended != p.ended
		unattended := w.quiet || w.ended.Load()
		suspect := found == nil && w.since.Before(overdue)
		if earlier && (unattended || suspect) && w.written.intersects(&p.keys) {
			if found, certain = w, unattended; certain {
				break
			}
		}
	}
	if found == nil {
		return nil, false
	}
	if found.left == nil {
		found.left = make(chan struct{})
	}
	return found.left, certain
}
