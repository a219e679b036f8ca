package lab

import (
	"fmt"
	"slices"
	"time"

	"weensydb/internal/lab/models/rpc"
	"weensydb/machine"
	"weensydb/sim"
)

// The invariants of remote procedure calls.
const (
	atMostOnce   = "R1 a call is executed at most once"
	trueOutcome  = "R2 the reported outcome is true"
	callsReturn  = "R3 the client is served in the end"
	callAttempts = 3
	betweenCalls = 5 * time.Millisecond
)

const caller, callee, nameService machine.NodeID = "client", "server", "names"

// bound returns a client that is bound to one server, and calls it until so many calls have returned.
func bound(calls, attempts int, server rpc.Server) *sim.Scenario {
	s := callWorld(calls, callee)
	s.New = func(id machine.NodeID) machine.Machine {
		if id == caller {
			return rpc.NewClient(callee, attempts)
		}
		return new(server)
	}
	return s
}

// named returns a client that finds one of the servers through a name service.
func named(calls int, servers ...machine.NodeID) *sim.Scenario {
	s := callWorld(calls, append(servers, nameService)...)
	s.New = func(id machine.NodeID) machine.Machine {
		switch id {
		case caller:
			return rpc.NewDynamicClient(nameService, callAttempts)
		case nameService:
			return &rpc.Names{}
		}
		return &rpc.Server{CacheReplies: true, RejectStale: true, Names: nameService}
	}
	s.Done = func(w *sim.World) bool { // renewals never end
		inFlight := slices.ContainsFunc(slices.Collect(w.Messages()), func(m *machine.Msg) bool { return m.Kind == "CALL" })
		return !inFlight && progressOf(w).returned >= calls
	}
	return s
}

// callWorld returns the client's program and the invariants.
func callWorld(calls int, others ...machine.NodeID) *sim.Scenario {
	s := &sim.Scenario{Nodes: append([]machine.NodeID{caller}, others...), Calm: 6 * rpc.Timeout, End: 30 * rpc.Timeout}
	s.Commands = []sim.Command{{After: 2 * time.Millisecond, Node: caller, Do: rpc.Call{ID: 1}}}
	s.React = func(w *sim.World, n sim.Notice) []sim.Command {
		if p := progressOf(w); n.Node == caller && p.returned < calls {
			return []sim.Command{{After: betweenCalls, Do: rpc.Call{ID: p.ended + 1}}}
		}
		return nil
	}
	s.Invariants = []sim.Invariant{
		{Name: atMostOnce, Always: executedAtMostOnce},
		{Name: trueOutcome, Always: outcomesAreTrue},
		{Name: callsReturn, Finally: func(w *sim.World) error {
			// Random deaths are meant to test the failover of servers, but may also hit the name service.
			isExcused := s.Faults.Deaths > 0 && slices.Contains(others, nameService) && w.Gone(nameService)
			if p := progressOf(w); p.returned < calls && !w.Gone(caller) && !isExcused {
				return fmt.Errorf("%d of %d calls have returned", p.returned, calls)
			}
			return nil
		}},
	}
	return s
}

// callProgress counts the client's calls. A crash of the client ends its current call.
type callProgress struct{ ended, returned int }

func progressOf(w *sim.World) (p callProgress) {
	for _, n := range w.History() {
		r, ok := n.What.(rpc.Result)
		if ok || n.Node == caller && n.What == (sim.Crashed{}) {
			p.ended++
		}
		if r.Outcome == rpc.Returned {
			p.returned++
		}
	}
	return p
}

// executions counts the executions of a call on all servers.
func executions(w *sim.World, id int) (n int) {
	for _, node := range w.Nodes() {
		n += rpc.Executions(w.Log(node), id)
	}
	return n
}

func executedAtMostOnce(w *sim.World) error {
	for id := range progressOf(w).ended + 2 {
		if n := executions(w, id); n > 1 {
			return fmt.Errorf("call %d was executed %d times", id, n)
		}
	}
	return nil
}

func outcomesAreTrue(w *sim.World) error {
	for _, notice := range w.History() {
		r, ok := notice.What.(rpc.Result)
		if !ok {
			continue
		}
		if n := executions(w, r.ID); r.Outcome == rpc.Returned && n == 0 || r.Outcome == rpc.NotExecuted && n > 0 {
			return fmt.Errorf("call %d is reported as %q, but has %d executions", r.ID, r.Outcome, n)
		}
	}
	return nil
}
