package server

import (
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission/order"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// keptWrites holds a copy of each quiet write that this node has executed as the leader, until its round completes.
// If the node is deposed first, the writes enter the order.Queue again where they had been. The next leader's first
// entry shows which of them were not committed, and those go through the Router, one window at a time.
type keptWrites struct {
	resending atomic.Bool   // written under mu
	lostRound atomic.Uint64 // the latest round with a write that could not be sent again

	mu      sync.Mutex // guards batches, and each of them until it has a Place
	batches []*keptBatch
}

// A keptAt says when a write was executed. rank is its order.Queue.Rank.
type keptAt struct {
	term        *backend.Term
	round, rank uint64
	flush       bool // a flush shares its batch with no other kind of write, because its Place has no keys
}

// A keptBatch is consecutive runs with the same keptAt.
type keptBatch struct {
	keptAt
	buffer    []byte        // from allocateBuffer
	runs      backend.Codec // in buffer
	place     *order.Place  // once its term is cut off
	placeCost int64
}

const (
	keptBatchBytes = 32 << 10
	keptRunHeader  = 4 * binary.MaxVarintLen64
)

// A keptRun is quiet writes that are adjacent in a session's input. They are copied together and unparsed, because
// encoding each one would add 5% to the cost of a pipeline.
type keptRun struct {
	keptAt
	dialect   wire.Dialect
	owner     lock.Owner // of the request IDs of sends
	positions []byte     // 8 for each write: the position whose commit confirms it
	input     []byte
	end       int // the offset of the end of input in the session's buffer
}

func (r *keptRun) code(c *backend.Codec) {
	backend.Number(c, &r.dialect)
	backend.Number(c, &r.owner)
	c.Bytes(&r.positions)
	c.Bytes(&r.input)
}

// A quietUse is the most that the absence of replies has meant on a connection.
type quietUse uint8

const (
	neverQuiet    quietUse = iota
	onlyNoReply            // or quiet binary writes
	silentSuccess          // as with the flag q
)

// add is called when the session has executed a quiet request directly. A get is not kept, because a hit has a reply.
func (r *keptRun) add(s *Session) {
	s.idle.quiet = max(s.idle.quiet, onlyNoReply)
	stamped := s.req.Stamp.Session != 0 // its client sends it again
	if s.req.Meta.Quiet || stamped {
		s.idle.quiet = silentSuccess
	}
	if stamped || s.op.Op == store.Get || s.req.Op == wire.Error || !wasExecuted(&s.op, s.res.Status) {
		return
	}
	at := keptAt{s.idle.term, s.res.Position, s.env.Gate.Order.Rank(s.journey().Place), s.op.Op == store.Flush}
	if start := s.in.start - s.entry.size; r.keptAt != at || r.end != start {
		r.finish(s.env)
		r.keptAt, r.dialect, r.input = at, s.parser.Dialect, s.in.buf[start:start]
	}
	r.input, r.end = r.input[:len(r.input)+s.entry.size], s.in.start
	if s.op.Lock != nil && s.op.Lock.ID != "" {
		r.owner = s.op.Lock.Owner
	}
	position := s.res.Logged
	if position == 0 { // it has changed nothing, but only a later record proves that this node still led
		position = at.term.LastPosition() + 1
	}
	r.positions = binary.LittleEndian.AppendUint64(r.positions, position)
}

// wasExecuted reports whether a write has succeeded, or has failed only because of its condition.
func wasExecuted(req *store.Request, status store.Status) bool {
	if status == store.OK {
		return true
	}
	meaning := backend.StatusOf(req, status)
	return meaning.Stage == backend.Executed && !backend.IsRefusal(meaning.Reply)
}

// finish copies the run, if there is one. It must be called before the input moves, and before the session leaves its
// Place or its term.
func (r *keptRun) finish(e *env) {
	if r.term == nil {
		return
	}
	if e.kept.add(e, r) {
		r.term.WhenStable(r.round, func() { e.kept.release(e) })
	}
	if r.term.Stopped() { // Server.Deposed may have been called during this turn
		e.kept.recall(e)
	}
	r.term, r.input, r.positions = nil, nil, r.positions[:0]
}

// add appends a copy of r, and reports whether the run before it had another round.
func (k *keptWrites) add(e *env, r *keptRun) (newRound bool) {
	size := keptRunHeader + len(r.positions) + len(r.input)
	k.mu.Lock()
	defer k.mu.Unlock()
	b := new(keptBatch)
	if n := len(k.batches); n > 0 {
		b = k.batches[n-1]
	}
	newRound = b.round != r.round
	if b.keptAt != r.keptAt || b.place != nil || len(b.runs.Data)+size > cap(b.buffer) {
		size = max(size, keptBatchBytes)
		e.Buffers.Force(bufferCost(size)) // needsRouter is the limit
		buffer := allocateBuffer(e.Buffers, size)
		k.batches = append(k.batches, &keptBatch{keptAt: r.keptAt, buffer: buffer, runs: backend.Codec{Data: buffer}})
	}
	r.code(&k.batches[len(k.batches)-1].runs)
	return newRound
}

// release frees the batches whose rounds have completed.
func (k *keptWrites) release(e *env) {
	k.remove(e, func(b *keptBatch) bool { return b.place == nil && b.round <= b.term.Stable() })
}

func (k *keptWrites) remove(e *env, finished func(*keptBatch) bool) {
	var removed []*keptBatch
	k.mu.Lock()
	k.batches = slices.DeleteFunc(k.batches, func(b *keptBatch) bool {
		if !finished(b) {
			return false
		}
		removed = append(removed, b)
		return true
	})
	k.mu.Unlock()
	for _, b := range removed {
		b.place.Leave()
		e.Buffers.Refund(b.placeCost)
		freeBuffer(e.Buffers, b.buffer)
	}
}

// hasUpTo reports whether there is a write of that round, or of an earlier one.
func (k *keptWrites) hasUpTo(round uint64) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.ContainsFunc(k.batches, func(b *keptBatch) bool { return b.round <= round })
}
