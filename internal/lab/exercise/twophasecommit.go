package exercise

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"weensydb/machine"
	"weensydb/sim"
	"weensydb/trace"
)

func twoPhaseCommit() Exercise {
	return Exercise{Name: "two-phase-commit", Title: "Two-phase commit", nodes: 3, notices: []string{"prepare", "commit", "abort"}, causes: commitCauses(), stages: []stage{
		{"no faults", sim.Model{}, commitRun},
		{"lost, late and duplicate messages", sim.Model{Loss: 0.4, Repeat: 0.5, Delay: 50 * ms}, commitRun},
		{"crashes", sim.Model{Crashes: 3}, commitRun},
		{"all faults together", sim.Model{Loss: 0.3, Repeat: 0.5, Delay: 50 * ms, Crashes: 3, Cuts: 2}, commitRun},
		{"restarts and old messages", sim.Model{}, withRestarts(commitRun)},
		{"an abort that the coordinator misses", sim.Model{}, commitUnseenAbort},
	}}
}

func commitRun(r *run, random *rand.Rand) {
	r.Calm, r.End = 200*ms, 1000*ms // faults outlast a solution's timeouts
	r.command(0, 1, "begin", 0)
	r.promised = 1
	refuser := nodeID(2 + random.IntN(5)) // often none of the nodes
	// The reason for a no, such as a lock that is held, does not survive a crash.
	refuses := func(w *sim.World, id machine.NodeID, asked time.Duration) bool {
		return id == refuser && !crashedIn(w, id, 0, asked)
	}
	r.React = func(w *sim.World, n sim.Notice) []sim.Command {
		switch s, _ := n.What.(signal); {
		case s.Name != "prepare":
			return nil
		case refuses(w, n.Node, n.Time):
			return []sim.Command{{After: 2 * ms, Do: signal{Name: "no"}}}
		}
		return []sim.Command{{After: ms, Do: signal{Name: "yes"}}}
	}
	r.Invariants = []sim.Invariant{
		{Name: "commit only if all vote yes", Always: eachNotice(func(w *sim.World, n notice, _ []notice) error {
			for _, worker := range w.Nodes()[1:] {
				saidYes := slices.ContainsFunc(of(worker, notices(w, "prepare")), func(asked notice) bool {
					return asked.time+ms <= n.time && !refuses(w, worker, asked.time)
				})
				if !saidYes {
					return fmt.Errorf("node %s commits, but the program of node %s has not said yes", n.node, worker)
				}
			}
			return nil
		}, "commit")},
		{Name: "all decide the same", Always: eachNotice(func(_ *sim.World, n notice, earlier []notice) error {
			if len(earlier) > 0 && earlier[0].Name != n.Name {
				return fmt.Errorf("node %s reports %s, but node %s reported %s", n.node, n.Name, earlier[0].node, earlier[0].Name)
			}
			return nil
		}, "commit", "abort")},
		{Name: "abort only for a reason", Always: eachNotice(func(w *sim.World, n notice, _ []notice) error {
			if len(w.Script()) == 0 && number(refuser) > len(w.Nodes()) {
				return fmt.Errorf("node %s aborts, although nothing failed and no worker would vote no", n.node)
			}
			return nil
		}, "abort")},
		{Name: "every worker decides", Finally: eachNode(func(w *sim.World, n *node) error {
			if n.id != "1" && len(of(n.id, notices(w, "commit", "abort"))) == 0 {
				return fmt.Errorf("node %s has reported neither commit nor abort", n.id)
			}
			return nil
		})},
	}
}

func commitCauses() []cause {
	anyWorker := func(did func(evidence, machine.NodeID) bool) func(evidence) bool {
		return func(e evidence) bool { return did(e, "2") || did(e, "3") }
	}
	forgotAbort := anyWorker(func(e evidence, id machine.NodeID) bool {
		return e.crashedAfter(id, trace.Notify, "abort") && e.index(id, trace.Notify, "abort") < e.index(id, trace.Command, "yes")
	})
	votedAfterAbort := anyWorker(func(e evidence, id machine.NodeID) bool {
		abort := e.index(id, trace.Notify, "abort")
		return 0 <= abort && abort < e.index(id, trace.Command, "yes")
	})
	forgotVote := anyWorker(func(e evidence, id machine.NodeID) bool { return e.crashedAfter(id, trace.Command, "yes") })
	coordinatorCrashed := func(e evidence) bool { return e.crashedAfter(coordinator, trace.Command, "begin") }
	coordinatorDecidedTwice := func(e evidence) bool { return e.reports(coordinator, "commit") && e.reports(coordinator, "abort") }
	coordinatorForgot := func(e evidence) bool { return coordinatorCrashed(e) && coordinatorDecidedTwice(e) }
	const unloggedDecision = "The coordinator does not log its decision before announcing it, so after a restart it decides differently."
	return []cause{
		{"commit only if all vote yes", hasDuplicate, "The coordinator counts messages instead of workers, so a duplicate counts as the other vote."},
		{"commit only if all vote yes", nil, "A node commits without every vote, or a worker votes before its program has said yes."},
		{"all decide the same", forgotAbort, "A worker does not log its abort, so after a restart it votes to commit."},
		{"all decide the same", votedAfterAbort, "A worker votes to commit although it has already aborted."},
		{"all decide the same", coordinatorForgot, unloggedDecision},
		{"all decide the same", coordinatorDecidedTwice, "The coordinator decides a second time, at a late vote or a timeout."},
		{"all decide the same", followsUndecidedNode, "A worker takes the decision from a node that has not made it. A node that answers with abort must itself abort."},
		{"all decide the same", forgotVote, "A worker does not log its vote before sending it, or aborts after a restart although it has voted to commit."},
		{"all decide the same", coordinatorCrashed, unloggedDecision},
		{"all decide the same", nil, "A worker that has voted to commit decides on its own, or a late message changes a decision."},
		{"abort only for a reason", nil, "A timer expires before the votes arrive or after the decision, or a vote is not recognized."},
		{"every worker decides", hasCrash, "After a restart, a worker does not report its logged decision or ask for one, or the coordinator never decides."},
		{"every worker decides", hasLoss, "Nothing makes up for a lost message: a worker needs a timeout before its vote, and must keep asking after it."},
		{"every worker decides", nil, "The decision does not reach a worker, or the worker does not report it."},
	}
}

// followsUndecidedNode reports whether a message has made a worker report a decision that its sender
// never reports. A crash after the send explains that, and so does a coordinator that reports nothing.
func followsUndecidedNode(e evidence) bool {
	var received *trace.Message // by the current step
	for _, event := range e.events {
		switch event.Kind {
		case trace.Start, trace.Command, trace.Timer, trace.Receive:
			received = event.Message
		case trace.Notify:
			if received == nil || event.Node == coordinator || event.Text == "prepare" {
				continue
			}
			sender := received.From
			isSilent := sender == coordinator && !e.reports(sender, "commit") && !e.reports(sender, "abort")
			if !e.reports(sender, event.Text) && !isSilent && !e.crashedAfterSending(received) {
				return true
			}
		}
	}
	return false
}
