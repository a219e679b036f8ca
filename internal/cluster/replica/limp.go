package replica

import (
	"slices"
	"time"

	"weensydb/internal/cluster/replica/limp"
)

// limpState returns the input of the limp.Detector. transfer.go acts on its decisions.
func (r *Replica) limpState() limp.State {
	s := limp.State{
		Now: r.now, Term: r.state.Term, Leader: r.leader, Members: r.members(),
		Committed: r.committed, Applied: r.cursor.Index,
		Leading: r.leading(), Admitting: r.leading() && r.lead.admitting,
		Loading: r.rebuilding, DiskFull: r.diskFull, Snapshotting: r.snapshots.phase != idle,
		Silence: r.silence(),
	}
	s.Received, _ = r.config.Storage.LastIndex()
	if len(r.pending) > 0 && !r.diskFull {
		s.WriteAge = r.now - r.pending[0].since
	}
	if s.Leading && !r.lead.flights.empty() && !r.rounds.full.Load() {
		oldest := &r.lead.flights.rounds[0]
		s.RoundAge, s.RoundBytes = r.now-oldest.started, int64(oldest.queued)
	}
	return s
}

func (r *Replica) tickLimp() {
	var traffic int64
	if r.config.Traffic != nil {
		traffic = r.config.Traffic()
	}
	cutOff := r.config.CutOff != nil && r.config.CutOff(r.state.Term)
	r.limp.Tick(r.limpState(), traffic, cutOff)
}

// noteEcho updates when the link to a peer last worked in both directions, before a new report replaces the last one.
// A single report may lack the echo because it has crossed one of this node.
func (p *peer) noteEcho(missing bool, now time.Duration) {
	p.contactAt = now
	if !missing {
		p.echoAt = now
	} else if p.NoEcho {
		p.contactAt = p.echoAt
	}
}

// silence returns limp.State.Silence. A leader gets answers to its heartbeats, and another node to its reports.
func (r *Replica) silence() time.Duration {
	waits := make([]time.Duration, len(r.members().Voters))
	if r.leader == 0 || len(waits) == 0 {
		return 0
	}
	for i, id := range r.members().Voters {
		switch {
		case id == r.config.ID:
		case r.leading():
			waits[i] = r.now - r.peer(id).seenAt
		default:
			waits[i] = r.now - r.peer(id).contactAt
		}
	}
	slices.Sort(waits)
	return waits[len(waits)/2]
}

// WantedMeasurement reports whether the leader's link is in doubt, and what this node should measure.
func (r *Replica) WantedMeasurement() (m limp.Measurement, wanted bool) {
	return r.limp.WantedMeasurement(r.limpState())
}
