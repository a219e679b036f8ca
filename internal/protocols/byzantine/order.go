package byzantine

import "slices"

// The normal case: REQUEST, PRE-PREPARE, PREPARE, COMMIT and REPLY.

// A decision is an executed request.
type decision struct {
	request *message // without its signature
	chain   string   // a hash of all decisions up to this one
}

func (r *Replica) decisions() uint64 { return uint64(len(r.history)) }

// chain returns the hash of the first n decisions.
func (r *Replica) chain(n uint64) string {
	if n == 0 {
		return ""
	}
	return r.history[n-1].chain
}

func extend(chain string, request *message) string { return hash([]byte(chain + request.hash())) }

// lastRequest returns the number of a member's latest executed request, or 0.
func (r *Replica) lastRequest(member int) uint64 {
	if r.latest[member] == 0 {
		return 0
	}
	return r.history[r.latest[member]-1].request.number
}

// propose submits this replica's next value.
func (r *Replica) propose() {
	last := r.lastRequest(r.self)
	var value string
	switch {
	case r.own != nil && r.own.number <= last: // the number was used before this replica lost its log
		value = r.own.value
	case r.own == nil && len(r.queue) > 0:
		value, r.queue = r.queue[0], r.queue[1:]
	default:
		return
	}
	r.record(r.sign(message{header: header{kind: request, number: last + 1}, value: value}))
	r.broadcast(r.own)
}

func (r *Replica) onRequest(m *message) {
	last := r.lastRequest(m.from)
	i := slices.IndexFunc(r.pending, func(p *message) bool { return p.from == m.from })
	switch {
	case m.number == last:
		r.reply(m.from)
	case m.number < last:
	case i < 0:
		r.pending = append(r.pending, m)
	case m.number > r.pending[i].number:
		r.pending[i] = m
	}
}

// order lets the primary assign sequence numbers to the pending requests. It uses only the lower
// half of its window, so that a backup that is one checkpoint behind can still accept them.
func (r *Replica) order() {
	if r.changing || r.primary(r.view) != r.self {
		return
	}
	for _, m := range r.pending {
		digest, last, assigned := m.hash(), max(r.stable.seq, r.plan.end()), false
		for _, s := range r.slots {
			if p := s.proposal; p != nil && p.view == r.view {
				last, assigned = max(last, p.seq), assigned || p.digest == digest
			}
		}
		if !assigned && last < r.stable.seq+r.interval {
			r.prePrepare(last+1, digest, []*message{m})
		}
	}
}

func (r *Replica) prePrepare(seq uint64, digest string, requests []*message) {
	m := r.sign(message{header: header{kind: prePrepare, view: r.view, seq: seq, digest: digest}, requests: requests})
	r.record(m)
	r.broadcast(m)
}

// onPrePrepare accepts at most one proposal for each view and sequence number.
func (r *Replica) onPrePrepare(m *message) {
	s := r.slot(m.seq)
	if s == nil || r.changing || m.view != r.view || s.proposal != nil && s.proposal.view == m.view {
		return
	}
	if !r.plan.allows(m.seq, m.digest) {
		return
	}
	r.record(m)
	r.broadcast(s.vote(prepare, r.self))
	r.advance(m.seq)
}

// advance takes the steps that the votes for a sequence number allow.
func (r *Replica) advance(seq uint64) {
	s := r.slot(seq)
	if p := s.proposal; p != nil {
		h := header{kind: prepare, view: p.view, seq: seq, digest: p.digest}
		if !r.changing && p.view == r.view && (s.prepared == nil || s.prepared.certificates[0].view < r.view) {
			if m := s.certify(h, r.quorum, vote{p.from, p.signature}); m != nil {
				m.requests = p.requests
				r.record(m)
				r.broadcast(s.vote(commit, r.self))
			}
		}
		if h.kind = commit; s.committed == nil {
			if m := s.certify(h, r.quorum); m != nil {
				m.requests = p.requests
				r.record(m)
			}
		}
	}
	r.stabilize()
}

// execute executes the committed requests in the order of their sequence numbers.
func (r *Replica) execute() {
	for s := r.slot(r.executed + 1); s != nil && s.committed != nil; s = r.slot(r.executed + 1) {
		r.executed++
		for _, m := range s.committed.requests { // none for the null request
			if m.number > r.lastRequest(m.from) { // a primary can order a request twice
				r.decide(m)
				r.reply(m.from)
			}
		}
		if r.executed%r.interval == 0 {
			m := r.sign(message{header: header{kind: checkpoint, seq: r.executed, number: r.decisions(), digest: r.chain(r.decisions())}})
			s.add(m)
			r.broadcast(m)
		}
	}
}

// decide appends a request to the history.
func (r *Replica) decide(m *message) {
	m = &message{header: m.header, from: m.from, value: m.value}
	r.history = append(r.history, decision{m, extend(r.chain(r.decisions()), m)})
	r.latest[m.from] = r.decisions()
	r.notify(Decided{r.decisions(), r.ids[m.from], m.number, m.value})
	if r.own != nil && m.from == r.self && m.number == r.own.number && m.value == r.own.value {
		r.own = nil
		r.notify(Accepted{r.decisions(), m.value})
	}
	// A later request of the same member moves to the end, so that it cannot starve the others.
	if i := slices.IndexFunc(r.pending, func(p *message) bool { return p.from == m.from }); i >= 0 {
		next := r.pending[i]
		if r.pending = slices.Delete(r.pending, i, i+1); next.number > m.number {
			r.pending = append(r.pending, next)
		}
	}
	if !r.changing {
		r.attempts = 0
	}
}

// reply tells a client the decision on its latest request. A replica needs no reply, since it
// executes the request itself.
func (r *Replica) reply(client int) {
	if client >= r.n {
		n := r.latest[client]
		r.send(client, r.sign(message{header: header{kind: reply, view: r.view, number: n, digest: r.history[n-1].request.hash()}}))
	}
}
