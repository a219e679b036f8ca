package replica

// resume starts Raft after the entries that the Storage knows to be committed. Raft would otherwise read and
// deliver them all in the first step, during which the node cannot vote. Only their changes of membership concern
// the Replica, and Apply jobs read the rest.
func (r *Replica) resume() error {
	changes, err := r.config.Storage.MembershipChanges()
	if err != nil {
		return err
	}
	r.committed = max(r.committed, r.state.Commit)
	r.startRaft()
	if r.err != nil {
		return r.err
	}
	for _, e := range changes {
		if e.GetIndex() <= r.committed && r.err == nil { // A removal stops the Replica, as it would later.
			r.applyMembership(e)
		}
	}
	return nil
}
