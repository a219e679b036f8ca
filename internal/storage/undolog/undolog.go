// Package undolog holds what a leader needs to undo its uncommitted changes, within a memory limit. Packages store
// and lock add a step before each change, and the replica reports the commits.
//
// A step is either the old version of an item or a function. Versions are frequent, so they are copied into one
// stream of reused blocks, which is read backwards:
//
//	version | position, 8 bytes | time, 8 bytes | length of the version, 4 bytes
package undolog

import (
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"weensydb/internal/base/lockcheck"
)

// The reasons why changes cannot be undone.
var (
	ErrIrreversible = errors.New("a flush or a clock reset is uncommitted")
	ErrFull         = errors.New("the uncommitted changes exceed the memory for undoing them")
)

// A Mark is a point in the replicated log. A write is committed with its position, and an expiry with its time.
type Mark struct {
	Position uint64
	Clock    int64 // Unix milliseconds
}

func (m Mark) covers(other Mark) bool { return other.Position <= m.Position && other.Clock <= m.Clock }

func (m *Mark) extend(other Mark) {
	m.Position = max(m.Position, other.Position)
	m.Clock = max(m.Clock, other.Clock)
}

// Sizes in bytes.
const (
	blockSize   = 32 << 10
	trailerSize = 20
	actionSize  = 128 // with a small closure, and the spare capacity of the queue
)

// A block is a part of the stream of versions.
type block struct {
	data []byte
	mark Mark // covers every step that has a byte in it
}

var freeBlocks = sync.Pool{New: func() any { return &block{data: make([]byte, 0, blockSize)} }}

// An action is a step that is a function.
type action struct {
	position uint64
	size     int64
	undo     func()
}

// A Log is safe for concurrent use. It is inactive until Begin.
type Log struct {
	active atomic.Bool
	_      [64]byte // Every change reads active, so it stays out of the cache line of mu.

	mu    lockcheck.Mutex // guards the rest; no lock is taken under it
	limit int64
	steps Steps
}

// Steps are the contents of a Log.
type Steps struct {
	Committed Mark

	blocks  []*block // oldest first; all but the last are full
	actions []action // oldest first
	size    int64    // of both, in bytes

	barrier uint64 // the position of the last irreversible record
	dropped Mark   // covers the later steps that did not fit
}

// Begin activates l, for a Table that has only committed changes. limit is in bytes.
func (l *Log) Begin(committed Mark, limit int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.limit, l.steps = limit, Steps{Committed: committed}
	l.active.Store(true)
}

// End deactivates l, and returns its steps. Nothing may change the Table meanwhile.
func (l *Log) End() *Steps {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.active.Store(false)
	steps := l.steps
	l.steps = Steps{}
	return &steps
}

// Active reports whether changes must be added. l may be nil.
func (l *Log) Active() bool { return l != nil && l.active.Load() }

// Commit drops the steps that are no longer needed.
func (l *Log) Commit(committed Mark) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := &l.steps
	s.Committed = committed
	n := 0
	for ; n < len(s.blocks) && committed.covers(s.blocks[n].mark); n++ {
		freeBlocks.Put(s.blocks[n])
		s.size -= blockSize
	}
	s.blocks = slices.Delete(s.blocks, 0, n)
	for len(s.actions) > 0 && s.actions[0].position <= committed.Position {
		s.size -= s.actions[0].size
		s.actions[0] = action{}
		s.actions = s.actions[1:]
	}
}

// Barrier notes an irreversible record, before any later one is appended and before its round is sealed. It drops
// all steps, since they commit with that record. After a clock reset, their times would seem uncommitted again.
func (l *Log) Barrier(position uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.steps = Steps{Committed: l.steps.Committed, barrier: position}
}

// SweepTime returns the time up to which a background sweep may remove expired items. That is now, unless they
// would take the memory that writes need.
func (l *Log) SweepTime(now int64) int64 {
	if !l.Active() {
		return now
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.steps.size < l.limit/4 {
		return now
	}
	return min(now, l.steps.Committed.Clock)
}

// AddAction adds the function that undoes a change. It keeps size bytes alive. Positions must not decrease.
func (l *Log) AddAction(position uint64, size int64, undo func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	size += actionSize
	if l.admitLocked(Mark{Position: position}, size) {
		l.steps.actions = append(l.steps.actions, action{position, size, undo})
		l.steps.size += size
	}
}

// AddVersion adds a copy of the version that a change replaces, which is the concatenation of parts.
func (l *Log) AddVersion(m Mark, parts ...[]byte) {
	length := 0
	for _, part := range parts {
		length += len(part)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	s := &l.steps
	// The committed clock says nothing about an expiry that follows an uncommitted clock reset.
	m.Position = max(m.Position, s.barrier)
	if !l.admitLocked(m, int64(length+trailerSize+blockSize)) {
		return
	}
	if len(s.blocks) > 0 && len(s.last().data)+length+trailerSize <= blockSize { // as for most items
		b := s.last()
		for _, part := range parts {
			b.data = append(b.data, part...)
		}
		b.data = appendTrailer(b.data, m, length)
		b.mark.extend(m)
		return
	}
	for _, part := range parts {
		s.push(m, part)
	}
	s.push(m, appendTrailer(make([]byte, 0, trailerSize), m, length))
}

func appendTrailer(dst []byte, m Mark, length int) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, m.Position)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(m.Clock))
	return binary.LittleEndian.AppendUint32(dst, uint32(length))
}

// admitLocked reports whether a step of at most size bytes is needed and fits.
func (l *Log) admitLocked(m Mark, size int64) bool {
	s := &l.steps
	if s.Committed.covers(m) {
		return false
	}
	if s.size+size > l.limit {
		s.dropped.extend(m)
		return false
	}
	return true
}

// push appends data to the stream.
func (s *Steps) push(m Mark, data []byte) {
	for len(data) > 0 {
		if len(s.blocks) == 0 || len(s.last().data) == blockSize {
			s.addBlock()
		}
		b := s.last()
		n := copy(b.data[len(b.data):blockSize], data)
		b.data = b.data[:len(b.data)+n]
		b.mark.extend(m)
		data = data[n:]
	}
}

func (s *Steps) last() *block { return s.blocks[len(s.blocks)-1] }

func (s *Steps) addBlock() {
	b := freeBlocks.Get().(*block)
	*b = block{data: b.data[:0]}
	s.blocks = append(s.blocks, b)
	s.size += blockSize
}

// pop moves the end of the stream to data, and reports whether the stream was long enough.
func (s *Steps) pop(data []byte) bool {
	for len(data) > 0 && len(s.blocks) > 0 {
		b := s.last()
		n := min(len(data), len(b.data))
		copy(data[len(data)-n:], b.data[len(b.data)-n:])
		data, b.data = data[:len(data)-n], b.data[:len(b.data)-n]
		if len(b.data) == 0 {
			s.blocks = s.blocks[:len(s.blocks)-1]
		}
	}
	return len(data) == 0
}

// Err returns ErrIrreversible or ErrFull unless s covers all uncommitted changes.
func (s *Steps) Err() error {
	switch {
	case s.barrier > s.Committed.Position:
		return ErrIrreversible
	case !s.Committed.covers(s.dropped):
		return ErrFull
	}
	return nil
}

// UndoActions calls the actions of the uncommitted changes, newest first.
func (s *Steps) UndoActions() {
	for _, a := range slices.Backward(s.actions) {
		a.undo()
	}
}

// UndoVersions passes the versions that uncommitted changes have replaced to restore, newest first.
func (s *Steps) UndoVersions(restore func(version []byte) error) error {
	var trailer [trailerSize]byte
	var version []byte
	for s.pop(trailer[:]) {
		m := Mark{binary.LittleEndian.Uint64(trailer[:]), int64(binary.LittleEndian.Uint64(trailer[8:]))}
		length := int(binary.LittleEndian.Uint32(trailer[16:]))
		version = slices.Grow(version[:0], length)[:length]
		s.pop(version) // Only a committed version can have lost its beginning.
		if s.Committed.covers(m) {
			continue
		}
		if err := restore(version); err != nil {
			return err
		}
	}
	return nil
}
