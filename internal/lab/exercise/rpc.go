package exercise

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"weensydb/sim"
)

func rpc() Exercise {
	return Exercise{Name: "rpc", Title: "At-most-once RPC", nodes: 3, notices: []string{"execute", "return", "unknown"}, causes: rpcCauses(), stages: []stage{
		{"no faults", sim.Model{}, rpcRun},
		{"lost messages", sim.Model{Loss: 0.5}, rpcRun},
		{"late and duplicate messages", sim.Model{Loss: 0.2, Repeat: 0.6, Delay: 40 * ms}, rpcRun},
		{"crashes", sim.Model{Loss: 0.2, Repeat: 0.3, Delay: 20 * ms, Crashes: 4}, rpcRun},
		{"restarts and old messages", sim.Model{}, withRestarts(rpcRun)},
	}}
}

func rpcRun(r *run, random *rand.Rand) {
	const server, work = "1", 5 * ms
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
	return []cause{
		{"the server executes, and a client ends its current call once", nil, "A client takes a duplicate reply, or the reply to an earlier call, for the answer to its current call."},
		{"a call executes at most once", hasCrash, "The server does not log a call when it starts to execute it, or does not recover those records."},
		{"a call executes at most once", nil, "The server takes a repeated request for a new one, while the call executes or after a later call."},
		{"a call that returns is done", hasCrash, "After a restart, the server reports success for a call that the crash may have interrupted."},
		{"a call that returns is done", nil, "The server replies before the command done, or a client takes the reply to an earlier call for that of its current one."},
		{"unknown only after a crash of the server", nil, "A client gives up instead of retrying, or the server takes a call in progress for an interrupted one."},
		{"every call ends", hasCrash, "After a restart, the server never answers a call that the crash has interrupted."},
		{"every call ends", hasLoss, "The client does not repeat its request, or the server does not repeat its reply."},
		{"every call ends", nil, "The server does not reply after done, or the client does not recognize the reply."},
	}
}
