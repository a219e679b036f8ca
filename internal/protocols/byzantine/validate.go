package byzantine

import (
	"slices"

	"weensydb/machine"
)

// open returns the message in an envelope, or nil if it is malformed or forged. The checks in
// this file depend only on the group, so all honest members reach the same verdict.
func (g *group) open(e *machine.Msg) *message {
	m := decode(e.Body)
	if m == nil || m.kind.String() != e.Kind || !g.valid(m) {
		return nil
	}
	// These cause large answers, so a third party must not be able to replay them.
	if (m.kind == status || m.kind == fetch) && g.ids[m.from] != e.From {
		return nil
	}
	return m
}

func (g *group) valid(m *message) bool {
	if m.kind == request {
		return g.validRequest(m)
	}
	if m.from >= g.n || m.value != "" || !g.authentic(m) {
		return false
	}
	plain := len(m.certificates) == 0 && len(m.parts) == 0
	switch m.kind {
	case prePrepare:
		return plain && m.number == 0 && m.from == g.primary(m.view) && g.carries(m, m.digest)
	case prepare:
		return plain && m.number == 0 && m.from != g.primary(m.view) && g.carries(m)
	case commit, checkpoint, reply, status, fetch:
		return plain && g.carries(m)
	case proof:
		if len(m.certificates) != 1 || len(m.parts) != 0 {
			return false
		}
		c := m.certificates[0]
		return g.proves(c, commit) && g.carries(m, c.digest) || g.proves(c, checkpoint) && g.carries(m)
	case viewChange:
		if !g.validViewChange(m) {
			return false
		}
		var digests []string
		for _, c := range m.certificates[1:] {
			digests = append(digests, c.digest)
		}
		return g.carries(m, digests...)
	case newView:
		return m.from == g.primary(m.view) && len(m.certificates) == 0 && g.carries(m) && g.justified(m)
	case state:
		stranger := slices.ContainsFunc(m.parts, func(r *message) bool { return r.from >= len(g.ids) })
		return len(m.certificates) == 0 && g.carries(m) && !stranger
	}
	return false
}

func (g *group) validRequest(m *message) bool {
	return m.header == header{kind: request, number: m.number} && m.number > 0 &&
		len(m.certificates)+len(m.parts)+len(m.requests) == 0 && g.authentic(m)
}

// carries reports whether exactly the requests with these digests are attached to m, in order.
func (g *group) carries(m *message, digests ...string) bool {
	digests = slices.DeleteFunc(digests, func(d string) bool { return d == nullDigest })
	return slices.EqualFunc(m.requests, digests, func(r *message, d string) bool { return r.hash() == d && g.validRequest(r) })
}

// proves reports whether c holds votes of this kind from a quorum of different replicas.
func (g *group) proves(c certificate, k kind) bool {
	if c.kind != k || len(c.votes) != g.quorum {
		return false
	}
	for i, v := range c.votes {
		m := message{header: c.header, from: v.from, signature: v.signature}
		if k == prepare && v.from == g.primary(c.view) {
			m.kind = prePrepare // the primary's vote
		}
		if v.from >= g.n || i > 0 && v.from <= c.votes[i-1].from || !g.authentic(&m) {
			return false
		}
	}
	return true
}

// validViewChange checks a stable checkpoint, followed by prepared certificates from earlier views
// in ascending order within its watermarks.
func (g *group) validViewChange(m *message) bool {
	if len(m.certificates) == 0 || len(m.parts) != 0 {
		return false
	}
	stable := m.certificates[0]
	if initial := stable.header == (header{kind: checkpoint}) && len(stable.votes) == 0; !initial && !g.proves(stable, checkpoint) {
		return false
	}
	for i, c := range m.certificates[1:] {
		if c.seq <= m.certificates[i].seq || c.seq-stable.seq > g.window || c.view >= m.view || !g.proves(c, prepare) {
			return false
		}
	}
	return true
}

// justified reports whether a NEW-VIEW holds valid VIEW-CHANGE messages for its view from a quorum
// of different replicas.
func (g *group) justified(m *message) bool {
	for i, p := range m.parts {
		if p.kind != viewChange || p.view != m.view || p.from >= g.n || i > 0 && p.from <= m.parts[i-1].from ||
			p.value != "" || !g.authentic(p) || !g.validViewChange(p) {
			return false
		}
	}
	return len(m.parts) == g.quorum
}
