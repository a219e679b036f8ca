package byzantine

import (
	"cmp"
	"slices"
)

// A slot is what a replica knows about one sequence number.
type slot struct {
	proposal  *message   // the PRE-PREPARE accepted in the highest view
	prepared  *message   // the prepared certificate of the highest view, with its request
	committed *message   // a commit certificate, with its request
	votes     []*message // one per kind and sender, in that order; replaced, never modified
}

// slot returns nil unless seq is between the watermarks.
func (r *Replica) slot(seq uint64) *slot {
	if seq <= r.stable.seq || seq-r.stable.seq > uint64(len(r.slots)) {
		return nil
	}
	return &r.slots[seq-r.stable.seq-1]
}

// add keeps a vote, unless its sender has already voted in that view or a later one.
func (s *slot) add(m *message) {
	i, found := s.find(m.kind, m.from)
	switch {
	case !found:
		s.votes = slices.Concat(s.votes[:i], []*message{m}, s.votes[i:])
	case m.view > s.votes[i].view:
		s.votes = slices.Concat(s.votes[:i], []*message{m}, s.votes[i+1:])
	}
}

func (s *slot) find(k kind, from int) (int, bool) {
	return slices.BinarySearchFunc(s.votes, from, func(v *message, from int) int {
		return cmp.Or(cmp.Compare(v.kind, k), cmp.Compare(v.from, from))
	})
}

// vote returns a replica's vote of this kind, or nil.
func (s *slot) vote(k kind, from int) *message {
	if i, found := s.find(k, from); found {
		return s.votes[i]
	}
	return nil
}

// certify returns a message with a certificate for h, or nil if too few votes match. The votes
// in the slot are added to those given.
func (s *slot) certify(h header, quorum int, votes ...vote) *message {
	for _, v := range s.votes {
		if v.header == h && len(votes) < quorum {
			votes = append(votes, vote{v.from, v.signature})
		}
	}
	if len(votes) < quorum {
		return nil
	}
	slices.SortFunc(votes, func(a, b vote) int { return cmp.Compare(a.from, b.from) })
	return certified(certificate{h, votes})
}

// certified wraps a certificate in a message, which is not signed yet.
func certified(c certificate) *message {
	return &message{header: header{kind: proof}, certificates: []certificate{c}}
}

func (s *slot) phase() string {
	switch {
	case s.committed != nil:
		return "committed"
	case s.prepared != nil:
		return "prepared"
	case s.proposal != nil:
		return "pre-prepared"
	}
	return ""
}
