package raftsim

import (
	"cmp"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/storage/store"
)

// configureLease gives a replica the lease of the run.
func (n *node) configureLease(c *replica.Config) {
	c.Lease = cmp.Or(n.run.lease, n.run.Timeout/2)
	if n.run.lease != 0 { // the clock runs also while the node is paused
		c.LeaseClock = func() time.Duration { return 1 + n.run.world.Clock(n.run.names[n.place]) }
	}
}

// checkLeases is called when the first entry of a term has been committed. It is stricter than
// linearizability, because no read has to arrive at the wrong moment.
func (r *run) checkLeases(term uint64) {
	for place := range r.names {
		if n := r.running(place); n != nil && n.status.Term < term && n.log.Leased() {
			r.fail(violated(OneLease, "node %d still has a lease of term %d, but term %d has committed", n.disk.id, n.status.Term, term))
		}
	}
}

// proven reports whether o, which has been executed, is a read that needs no round.
func (n *node) proven(proof backend.Proof, o *op) bool {
	isGet := o.kind == store.Transact && len(o.steps) == 1 && o.steps[0].op == store.Get
	if !isGet || o.status.Again() || n.log.NeedsRound(proof, n.table.Table, o.restsOn) {
		return false
	}
	o.position = o.restsOn
	if proof == backend.ByLease {
		n.run.count("read under a lease")
	} else {
		n.run.count("read witnessed")
	}
	return true
}
