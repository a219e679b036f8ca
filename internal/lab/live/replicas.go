package live

import (
	"weensydb/internal/cluster/simulation"
	"weensydb/machine"
	"weensydb/sim"
	"weensydb/trace"
)

// replicaDetails describes a Raft node from a row of the trace on.
type replicaDetails struct {
	Row uint64 `json:"row"`
	simulation.Details
}

// replicas repeats a run of Raft to collect what its picture needs and its trace lacks. It returns nil for other runs.
func (r *run) replicas() map[machine.NodeID][]replicaDetails {
	if r.scenario.Protocol.Name != "raft" {
		return nil
	}
	all := map[machine.NodeID][]replicaDetails{}
	recorder, seen := trace.NewRecorder(r.trace.Header), 0
	var world *sim.World
	afterStep := func() (stop bool) {
		for _, e := range recorder.Events[seen:] {
			isInput := e.Kind == trace.Start || e.Kind == trace.Receive || e.Kind == trace.Timer
			if isInput && world.Core(e.Node) != nil {
				all[e.Node] = append(all[e.Node], replicaDetails{e.Seq, simulation.DetailsOf(world.Core(e.Node))})
			}
		}
		seen = len(recorder.Events)
		return false
	}
	world = sim.NewWorld(instrumented(r.scenario.World, new(error), afterStep))
	world.Replay(r.seed, r.script, recorder)
	return all
}
