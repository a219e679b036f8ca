package replica

import "weensydb/internal/cluster/replica/limp"

// limpState returns the input of the limp.Detector. transfer.go acts on its decisions.
func (r *Replica) limpState() limp.State {
	s := limp.State{
		Now: r.now, Term: r.state.Term, Leader: r.leader, Members: r.members(),
		Committed: r.committed, Applied: r.cursor.Index,
		Leading: r.leading(), Admitting: r.leading() && r.lead.admitting,
		Loading: r.rebuilding, DiskFull: r.diskFull, Snapshotting: r.snapshots.phase != idle,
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

// WantedMeasurement reports whether the leader's link is in doubt, and what this node should measure.
func (r *Replica) WantedMeasurement() (m limp.Measurement, wanted bool) {
	return r.limp.WantedMeasurement(r.limpState())
}
