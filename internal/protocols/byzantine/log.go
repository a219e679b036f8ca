package byzantine

import (
	"bytes"
	"slices"

	"weensydb/machine"
)

// record makes a change durable. The driver persists it before any message of the step is sent.
func (r *Replica) record(m *message) {
	r.out.Persist = append(r.out.Persist, m.encode())
	r.apply(m)
}

// apply changes the durable state, both in normal operation and during recovery. Signatures are
// deterministic, so the replica's own votes need no records.
func (r *Replica) apply(m *message) {
	switch m.kind {
	case request:
		r.own = m
		r.onRequest(m)
	case prePrepare:
		s := r.slot(m.seq)
		if s.proposal = m; m.from != r.self {
			s.add(r.sign(message{header: header{kind: prepare, view: m.view, seq: m.seq, digest: m.digest}}))
		}
	case proof:
		switch c := m.certificates[0]; c.kind {
		case prepare:
			s := r.slot(c.seq)
			s.prepared = m
			s.add(r.sign(message{header: header{kind: commit, view: c.view, seq: c.seq, digest: c.digest}}))
		case commit:
			r.slot(c.seq).committed = m
			r.execute()
		case checkpoint:
			r.truncate(c)
		}
	case viewChange:
		r.view, r.changing, r.viewChanges[r.self] = m.view, true, m
	case newView:
		var stable certificate
		r.view, r.changing, r.installed = m.view, false, m
		r.plan, stable = r.planOf(m)
		r.truncate(stable)
	case state:
		for _, request := range m.parts {
			r.decide(request)
		}
	case restored:
		r.executed = m.seq
		r.execute()
	}
}

// identity returns the first record of this member's log.
func (g *group) identity() []byte {
	return (&message{header: header{kind: identity, digest: g.name}, from: g.self}).encode()
}

// readLog returns the records after the identity, or false if the log is not this member's.
func (g *group) readLog(records [][]byte) (log []*message, ok bool) {
	if len(records) == 0 {
		return nil, true
	}
	for _, record := range records[1:] {
		log = append(log, decode(record))
	}
	return log, bytes.Equal(records[0], g.identity()) && !slices.Contains(log, nil)
}

func (r *Replica) recover(records [][]byte) {
	log, ok := r.readLog(records)
	if !ok {
		r.foreign = true
		r.notify(ErrForeignLog)
		return
	}
	for _, m := range log {
		r.apply(m)
	}
	r.out.Send = nil // the others ask for what they lack
	if len(records) == 0 {
		r.out.Persist = [][]byte{r.identity()}
		r.out.Timers = []machine.Timer{r.retransmission()}
	} else {
		r.retransmit()
	}
}

// Compact implements machine.Compactor. The result includes all decisions.
func (r *Replica) Compact() [][]byte {
	var log []*message
	for end := min(r.decisions(), r.stable.number); end > 0; end = log[len(log)-1].number {
		log = append(log, r.chunk(0, end))
	}
	slices.Reverse(log)
	log = append(log, certified(r.stable), &message{header: header{kind: restored, seq: min(r.executed, r.stable.seq)}}, r.installed)
	for _, s := range r.slots {
		log = append(log, s.proposal, s.prepared, s.committed)
	}
	if r.changing {
		log = append(log, r.viewChanges[r.self])
	}
	records := [][]byte{r.identity()}
	for _, m := range append(log, r.own) {
		if m != nil {
			records = append(records, m.encode())
		}
	}
	return records
}
