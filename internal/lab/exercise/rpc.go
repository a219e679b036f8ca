package exercise

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"weensydb/sim"
	"weensydb/trace"
)

const server = "1"

func rpc() Exercise {
	return Exercise{Name: "rpc", Title: "At-most-once RPC", nodes: 3, notices: []string{"execute", "return", "unknown"}, causes: rpcCauses(), stages: []stage{
		{"no faults", sim.Model{}, rpcRun},
		{"lost messages", sim.Model{Loss: 0.5}, rpcRun},
		{"late and duplicate messages", sim.Model{Loss: 0.2, Repeat: 0.6, Delay: 40 * ms}, rpcRun},
		{"crashes", sim.Model{Loss: 0.2, Repeat: 0.3, Delay: 20 * ms, Crashes: 4}, rpcRun},
		{"restarts and old messages", sim.Model{}, withRestarts(rpcRun)},
		{outageStage, sim.Model{}, withOutage(rpcRun)},
	}}
}

func rpcRun(r *run, random *rand.Rand) {
	const work = 5 * ms
	calls := 1 + random.IntN(3)
	for client := 2; client <= 3; client++ {
		r.command(upTo(random, 10), client, "call", 100*client+1)
	}
	r.React = func(_ *sim.World, n sim.Notice) []sim.Command {
		switch s, ok := n.What.(signal); {
		case s.Name == "execute":
			return []sim.Command{{After: work, Do: signal{"done", s.Value}}}
		case ok && s.Value%100 < calls:
			return []sim.Command{{After: ms, Do: signal{"call", s.Value + 1}}}
		}
		return nil
	}
	r.Invariants = []sim.Invariant{
		{Name: "the server executes, and a client ends its current call once", Step: eachStep(func(n *node) error {
			for _, s := range n.Notify {
				if (s.Name == "execute") != (n.id == server) || n.id != server && (n.notices > 1 || n.command != signal{"call", s.Value}) {
					return fmt.Errorf("node %s reports %q", n.id, s)
				}
			}
			return nil
		})},
		{Name: "a call executes at most once", Always: eachNotice(func(_ *sim.World, n notice, earlier []notice) error {
			if slices.ContainsFunc(earlier, func(e notice) bool { return e.Value == n.Value }) {
				return fmt.Errorf("call %d executes a second time", n.Value)
			}
			return nil
		}, "execute")},
		{Name: "a call that returns is done", Always: eachNotice(func(w *sim.World, n notice, _ []notice) error {
			done := slices.ContainsFunc(notices(w, "execute"), func(e notice) bool {
				return e.Value == n.Value && e.time+work <= n.time && !crashedIn(w, server, e.time, e.time+work)
			})
			if !done {
				return fmt.Errorf("call %d returns, but the server's program has not completed it", n.Value)
			}
			return nil
		}, "return")},
		{Name: "unknown only after a crash of the server", Always: eachNotice(func(w *sim.World, n notice, _ []notice) error {
			if !crashedSince(w, server, 0) {
				return fmt.Errorf("node %s gives up call %d", n.node, n.Value)
			}
			return nil
		}, "unknown")},
		{Name: "every call ends", Finally: eachNode(func(_ *sim.World, n *node) error {
			if n.waitsFor("call") {
				return fmt.Errorf("node %s still waits for call %d", n.id, n.command.Value)
			}
			return nil
		})},
	}
}

func rpcCauses() []cause {
	firstExecution := func(e evidence) *reaction { // of the call that has executed twice, or nil
		return e.first(server, func(s *reaction) bool { return s != e.last() && slices.Equal(s.notices, e.last().notices) })
	}
	repeats := func(e evidence) bool {
		return firstExecution(e) != nil && sameContent(firstExecution(e).Message, e.last().Message)
	}
	forgets := func(e evidence) bool {
		first := firstExecution(e)
		return first != nil && e.crashedBetween(first, e.last()) && (repeats(e) || !first.logged)
	}
	givesUp := func(e evidence) bool { return e.last().Kind == trace.Timer }
	return []cause{
		{"the server executes, and a client ends its current call once", nil, "Check the name and value of the last notice. A duplicate reply, or the reply to an earlier call, must not end a call."},
		{"a call executes at most once", forgets, "The server does not log a call when it starts to execute it, or does not recover those records."},
		{"a call executes at most once", repeats, "The server takes a repeated request for a new one: while the call executes, after a later call, or after a long time."},
		{"a call executes at most once", nil, "Check that all requests for a call identify it in the same way, and that only the first is executed. After a restart, the log must tell which calls have started."},
		{"a call that returns is done", nil, "Check that return follows the command done for the same call, and that a call which a crash has interrupted ends with unknown."},
		{"unknown only after a crash of the server", givesUp, "A client gives up at a timeout. Silence does not prove a crash, so it must keep retrying."},
		{"unknown only after a crash of the server", nil, "Check that a call which is in progress or done, however long ago, is not taken for an interrupted one."},
		{"every call ends", abandonsRequest, "The client does not repeat its request, or stops before one has arrived."},
		{"every call ends", nil, "Check that a request is repeated until its reply is recognized, and that it is answered again, also after a restart or a long outage."},
	}
}

// abandonsRequest reports whether a client still waits, and nothing that it has sent for its call has arrived.
func abandonsRequest(e evidence) bool {
	return e.has(func(call *reaction) bool {
		return call.Kind == trace.Command && call.Node != server && !e.has(func(s *reaction) bool {
			ends := s.Node == call.Node && s.Seq > call.Seq && (len(s.notices) > 0 || s.Kind == trace.Start)
			arrives := s.origin != nil && s.origin.Node == call.Node && s.origin.Seq >= call.Seq
			return ends || arrives
		})
	})
}
