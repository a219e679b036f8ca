package live

import (
	"time"

	"weensydb/internal/lab/raftsim"
	"weensydb/machine"
	"weensydb/sim"
	"weensydb/trace"
)

// replicaDetails describes a Raft node from a row of the trace on.
type replicaDetails struct {
	Row uint64 `json:"row"`
	raftsim.Details
}

// A lease is that of a node from a row of the trace on.
type lease struct {
	Row   uint64        `json:"row"`
	Until time.Duration `json:"until"` // in the time of the trace
}

// A leaseHolder is a core that has a lease until a time of its own clock.
type leaseHolder interface{ Until() time.Duration }

// addDetails repeats a run to collect what a picture of Raft or of leases needs and the trace lacks.
func (p *performance) addDetails(r *run) {
	p.Replicas = map[machine.NodeID][]replicaDetails{}
	p.Leases = map[machine.NodeID][]lease{}
	seen := 0
	r.Repeat(func(world *sim.World, events []trace.Event) {
		for _, e := range events[seen:] {
			isInput := e.Kind == trace.Start || e.Kind == trace.Receive || e.Kind == trace.Timer
			if !isInput || world.Core(e.Node) == nil {
				continue
			}
			core := world.Core(e.Node)
			if holder, ok := core.(leaseHolder); ok {
				left := holder.Until() - world.Clock(e.Node)
				p.Leases[e.Node] = append(p.Leases[e.Node], lease{e.Seq, e.Time + left})
			} else {
				p.Replicas[e.Node] = append(p.Replicas[e.Node], replicaDetails{e.Seq, raftsim.DetailsOf(core)})
			}
		}
		seen = len(events)
	})
}
