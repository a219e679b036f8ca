package replica

import (
	"slices"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

// A committedState is what a leader knows to be committed.
type committedState struct {
	position  uint64
	clock     int64
	witnesses []uint64 // all voters if there are three, and otherwise nil
}

// publishCommitted updates what reads without a round know.
func (r *Replica) publishCommitted() {
	if !r.leading() {
		r.rounds.committed.Store(nil)
		return
	}
	state := &committedState{position: r.cursor.Position, clock: r.cursor.Clock}
	if m := r.members(); len(m.Voters) == 3 && len(m.Outgoing) == 0 && m.Votes(r.config.ID) {
		state.witnesses = m.Voters
	}
	r.rounds.committed.Store(state)
}

// Prove returns what shows that this node leads, for reads that have arrived before the call. witness is
// 0, or a node that had not passed the leader's term after they began.
func (r *Rounds) Prove(witness uint64) backend.Proof {
	c := r.committed.Load()
	switch {
	case c == nil:
	case witness != r.self && slices.Contains(c.witnesses, witness):
		return backend.ByWitness
	case r.Leased():
		return backend.ByLease
	}
	return backend.Unproven
}

// Leased reports whether this node has a valid lease.
func (r *Rounds) Leased() bool {
	end := time.Duration(r.leaseEnd.Load())
	return end != 0 && r.leaseClock() < end
}

// NeedsRound reports whether a read must wait for a round. It has been executed on t, with a result that
// rests on position.
func (r *Rounds) NeedsRound(proof backend.Proof, t *store.Table, position uint64) bool {
	c := r.committed.Load()
	if proof == backend.Unproven || c == nil || position > c.position || t.LastExpiry() > c.clock {
		return true
	}
	if proof == backend.ByLease {
		r.leaseReads.Add(1)
	}
	return false
}

// LeaseReads returns how many keys were read under a lease, without a round.
func (r *Rounds) LeaseReads() uint64 { return r.leaseReads.Load() }
