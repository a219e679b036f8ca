package replica

import (
	"math"
	"slices"

	"weensydb/store"
)

// A committedState is what a leader of three voters knows to be committed.
type committedState struct {
	position  uint64
	clock     int64
	witnesses []uint64 // the other voters
}

// publishCommitted updates what Witnessed knows.
func (r *Replica) publishCommitted() {
	m := r.members()
	if !r.leading() || len(m.Voters) != 3 || len(m.Outgoing) > 0 || !m.Votes(r.config.ID) {
		r.rounds.committed.Store(nil)
		return
	}
	state := &committedState{r.cursor.Position, r.cursor.Clock, slices.DeleteFunc(slices.Clone(m.Voters), func(id uint64) bool { return id == r.config.ID })}
	if r.config.Without == 10 {
		state.position = math.MaxUint64
	}
	r.rounds.committed.Store(state)
}

// Witnessed reports whether a read needs no round, by rule 10. It has been executed on t, with a result
// that rests on position. The node witness had not passed the leader's term after the read began.
func (r *Rounds) Witnessed(witness uint64, t *store.Table, position uint64) bool {
	c := r.committed.Load()
	return c != nil && position <= c.position && t.LastExpiry() <= c.clock && slices.Contains(c.witnesses, witness)
}
