package byzantine

import "slices"

// Checkpoints and state transfer.

// stabilize looks for a quorum that agrees with one of this replica's checkpoints.
func (r *Replica) stabilize() {
	for seq := r.executed - r.executed%r.interval; seq > r.stable.seq; seq -= r.interval {
		s := r.slot(seq)
		if own := s.vote(checkpoint, r.self); own != nil {
			if m := s.certify(own.header, r.quorum); m != nil {
				r.record(m)
				return
			}
		}
	}
}

// truncate moves the watermarks to a stable checkpoint, and discards the slots up to it.
func (r *Replica) truncate(c certificate) {
	if c.seq <= r.stable.seq {
		return
	}
	kept := r.slots[min(c.seq-r.stable.seq, uint64(len(r.slots))):]
	r.stable, r.slots = c, make([]slot, len(r.slots))
	copy(r.slots, kept)
}

// A transfer fetches the decisions up to a stable checkpoint. It goes backward along the hash
// chain, starting at the certified digest, so that each chunk is verified before it is kept.
type transfer struct {
	target uint64     // sequence number of the checkpoint; 0: there is no transfer
	end    uint64     // the number of the last missing decision
	chain  string     // the hash of the decisions up to end
	chunks []*message // verified STATE messages, latest decisions first
	source int        // the replica that was asked last
}

// maxChunk is the number of bytes of values after which a STATE message is full.
const maxChunk = 32 << 10

// startTransfer starts a transfer if the stable checkpoint is ahead of this replica. A transfer in
// progress keeps its target, so that it ends however quickly the others advance.
func (r *Replica) startTransfer() {
	if r.transfer.target == 0 && r.executed < r.stable.seq {
		r.transfer = transfer{target: r.stable.seq, end: r.stable.number, chain: r.stable.digest, source: r.self}
		r.fetch(r.nextSource())
	}
}

func (r *Replica) nextSource() int {
	next := (r.transfer.source + 1) % r.n
	if next == r.self {
		return (next + 1) % r.n
	}
	return next
}

// fetch asks for the next chunk, or completes the transfer if none is missing.
func (r *Replica) fetch(source int) {
	t := &r.transfer
	if t.end > r.decisions() {
		t.source = source
		r.send(source, r.sign(message{header: header{kind: fetch, seq: r.decisions(), number: t.end}}))
		return
	}
	first := r.decisions() + 1
	for _, m := range slices.Backward(t.chunks) {
		r.record(m)
	}
	if first <= r.decisions() {
		r.notify(Info("fetched decisions " + itoa(first) + " to " + itoa(r.decisions()) + " by state transfer"))
	}
	r.record(&message{header: header{kind: restored, seq: t.target}})
	r.transfer = transfer{}
	r.resumeTimeout()
	r.stabilize()
	r.broadcast(r.status()) // to learn what follows the checkpoint
}

func (r *Replica) onFetch(m *message) {
	if m.seq < m.number && m.number <= r.decisions() {
		r.send(m.from, r.sign(*r.chunk(m.seq, m.number)))
	}
}

// chunk returns a STATE message with the decisions after have and up to end, or as many of the
// last ones as fit.
func (r *Replica) chunk(have, end uint64) *message {
	start := end
	for size := 0; start > have && size < maxChunk && end-start < maxList; start-- {
		size += len(r.history[start-1].request.value)
	}
	m := &message{header: header{kind: state, number: start, digest: r.chain(start)}}
	for _, d := range r.history[start:end] {
		m.parts = append(m.parts, d.request)
	}
	return m
}

func (r *Replica) onState(m *message) {
	t := &r.transfer
	if t.target == 0 || m.number < r.decisions() || m.number >= t.end || t.end-m.number > uint64(len(m.parts)) {
		return
	}
	// A faulty replica may have sent the end of this chunk first, to make the rest useless.
	m = &message{header: m.header, from: m.from, parts: m.parts[:t.end-m.number]}
	chain := m.digest
	for _, request := range m.parts {
		chain = extend(chain, request)
	}
	if chain != t.chain {
		return
	}
	t.chunks, t.end, t.chain = append(t.chunks, m), m.number, m.digest
	r.fetch(m.from)
}
