package byzantine

// Retransmission. Each replica periodically says how far it is, and the others send what it lacks.

func (r *Replica) retransmit() {
	r.out.Timers = append(r.out.Timers, r.retransmission())
	r.broadcast(r.status())
	for _, m := range r.pending {
		if m.from == r.self {
			r.broadcast(m)
		} else {
			r.send(r.primary(r.view), m)
		}
	}
	if r.transfer.target != 0 {
		r.fetch(r.nextSource())
	}
}

func (r *Replica) status() *message {
	return r.sign(message{header: header{kind: status, view: r.installedView(), seq: r.executed, number: r.stable.seq}})
}

// installedView returns the latest view that this replica has entered.
func (r *Replica) installedView() uint64 {
	if r.installed == nil {
		return 0
	}
	return r.installed.view
}

func (r *Replica) onStatus(m *message) {
	to, view, executed, stable := m.from, m.view, m.seq, m.number
	r.reported[to] = max(r.reported[to], executed)
	if stable < r.stable.seq {
		r.send(to, r.sign(*certified(r.stable)))
	}
	if view < r.installedView() {
		r.send(to, r.installed)
	}
	if r.changing && view < r.view {
		r.send(to, r.viewChanges[r.self])
	}
	for i := range r.slots {
		s, seq := &r.slots[i], r.stable.seq+1+uint64(i)
		if own := s.vote(checkpoint, r.self); own != nil && seq > stable {
			r.send(to, own)
		}
		switch {
		case seq <= max(executed, stable):
		case s.committed != nil:
			r.send(to, r.sign(*s.committed))
		default:
			for _, own := range []*message{s.proposal, s.vote(prepare, r.self), s.vote(commit, r.self)} {
				if own != nil && own.from == r.self && own.view == r.view {
					r.send(to, own)
				}
			}
		}
	}
}

// onCertificate takes a commit certificate or a stable checkpoint. Both hold in every view.
func (r *Replica) onCertificate(m *message) {
	c := m.certificates[0]
	if s := r.slot(c.seq); c.kind == commit && s != nil && s.committed == nil || c.kind == checkpoint && c.seq > r.stable.seq {
		r.record(m)
		r.stabilize()
	}
}
