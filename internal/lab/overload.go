package lab

import (
	"errors"
	"time"

	"weensydb/internal/lab/models/rpc"
	"weensydb/sim"
)

const timeoutsEnd = "R4 calls stop timing out"

var (
	callBurst = sim.Command{After: 105 * time.Millisecond, Node: caller, Do: rpc.Burst(10)}
	shedLoad  = sim.Command{After: 500 * time.Millisecond, Node: callee, Do: rpc.ShedLoad}
)

// underLoad returns a server whose clients send each call up to attempts times.
func underLoad(attempts int, commands ...sim.Command) *sim.Scenario {
	s := networkOf(device{caller, &rpc.Clients{Server: callee, Attempts: attempts}}, device{callee, &rpc.QueueServer{}})
	s.Commands = commands
	s.Calm = shedLoad.After
	s.End = 800 * time.Millisecond
	s.Invariants = []sim.Invariant{{Name: timeoutsEnd, Finally: func(w *sim.World) error {
		recent := 0
		for _, n := range w.History() {
			if n.What == rpc.NoReply && n.Time > w.Now()-100*time.Millisecond && !w.Gone(n.Node) {
				recent++
			}
		}
		if recent > attempts { // more than the loss of one call explains
			return errors.New("calls are still timing out")
		}
		return nil
	}}}
	return s
}
