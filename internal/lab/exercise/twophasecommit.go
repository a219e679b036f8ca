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
		{outageStage, sim.Model{}, withOutage(commitRun)},
	}}
}

func commitRun(r *run, random *rand.Rand) {
	r.Calm, r.End = 200*ms, 1000*ms // faults outlast a solution's timeouts
	r.command(0, 1, "begin", 0)
	r.promised = 1
	refuser := nodeID(2 + random.IntN(5)) // often none of the nodes
	if r.hasOutage && r.outageCase < outageCases-outageRounds {
		refuser = nodeID(4) // the transaction can commit
	} else if r.hasOutage && r.outageCase < outageCases {
		refuser = nodeID(3) // in the last of the outages it aborts, even if the coordinator never times out
	}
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
	// anyVoter checks the decisions of each worker that has answered a yes with a message.
	anyVoter := func(did func(e evidence, vote, decision *reaction, outcome string) bool) func(evidence) bool {
		return func(e evidence) bool {
			return e.has(func(s *reaction) bool {
				isVote := s.Kind == trace.Command && s.Text == "yes" && len(s.sent) > 0 && s.Node != coordinator
				return isVote && slices.ContainsFunc([]string{"commit", "abort"}, func(outcome string) bool {
					decision := e.report(s.Node, outcome)
					return decision != nil && did(e, s, decision, outcome)
				})
			})
		}
	}
	forgotAbort := func(e evidence, vote, decision *reaction, outcome string) bool {
		return votedAfterAbort(e, vote, decision, outcome) && !decision.logged && e.crashedBetween(decision, vote)
	}
	forgotVote := func(e evidence, vote, decision *reaction, outcome string) bool {
		hasLogged := e.has(func(s *reaction) bool { return s.Node == vote.Node && s.logged && s.Seq <= vote.Seq })
		return decidedAlone(e, vote, decision, outcome) && !hasLogged && e.crashedBetween(vote, decision)
	}
	committedAlone := func(e evidence, vote, decision *reaction, outcome string) bool {
		return outcome == "commit" && decidedAlone(e, vote, decision, outcome)
	}
	decidedTwice := func(e evidence) bool {
		return e.report(coordinator, "commit") != nil && e.report(coordinator, "abort") != nil
	}
	forgotDecision := func(e evidence) bool {
		decision := e.first(coordinator, func(s *reaction) bool { return len(s.notices) > 0 })
		return decidedTwice(e) && !decision.logged && e.crashedBetween(decision, e.last())
	}
	return []cause{
		{"commit only if all vote yes", countsVoteTwice, "The coordinator counts messages instead of their senders, so a duplicate counts as the other vote."},
		{"commit only if all vote yes", anyVoter(committedAlone), "A worker that has voted to commit decides on its own. It must wait for the decision, also after a restart."},
		{"commit only if all vote yes", nil, "Check that a vote to commit follows the command yes, and that a commit needs such a vote from both workers."},
		{"all decide the same", anyVoter(forgotAbort), "A worker does not log its abort, so after a restart it votes to commit."},
		{"all decide the same", anyVoter(votedAfterAbort), "A worker votes to commit although it has already aborted."},
		{"all decide the same", forgotDecision, "The coordinator does not log its decision before announcing it, so after a restart it decides differently."},
		{"all decide the same", decidedTwice, "The coordinator decides a second time, at a late vote, a timeout or a restart."},
		{"all decide the same", anyVoter(forgotVote), "A worker does not log its vote before sending it, so after a restart it decides on its own."},
		{"all decide the same", anyVoter(followedUndecidedWorker), "A worker decides on a message from another worker that has not made that decision. Two workers that have voted to commit must both wait, and a worker that answers with abort must itself abort."},
		{"all decide the same", anyVoter(decidedAlone), "A worker that has voted to commit decides on its own. It must wait for the decision however long that takes, also after a restart."},
		{"all decide the same", nil, "Check where each of the two decisions came from. No timeout, late message or restart may undo a decision or a vote to commit."},
		{"abort only for a reason", nil, "Check that every vote is sent and recognized, and that no timer expires before the votes arrive or after the decision."},
		{"every worker decides", nil, "Check that a timeout ends the wait before a vote, that the decision is made, asked for and reported, and that every question about it is answered, also after a restart or a long outage."},
	}
}

// countsVoteTwice reports whether the coordinator has committed at the second copy of a message.
func countsVoteTwice(e evidence) bool {
	commit := e.last()
	return commit.Node == coordinator && e.has(func(s *reaction) bool {
		isCopy := s != commit && s.Node == coordinator && sameContent(s.Message, commit.Message)
		return isCopy && !e.crashedBetween(s, commit)
	})
}

// votedAfterAbort reports whether a worker that had aborted has sent the same vote as the other.
func votedAfterAbort(e evidence, vote, decision *reaction, outcome string) bool {
	return outcome == "abort" && decision.Seq < vote.Seq && e.has(func(s *reaction) bool {
		return s.Node != vote.Node && s.Text == "yes" && s.sends(vote.sent[0].Kind) && vote.State != nil
	})
}

// decidedAlone reports whether a worker has decided after its vote, with no message from a node that
// could know the outcome. The coordinator need not report it, and a crash can prevent a report.
func decidedAlone(e evidence, vote, decision *reaction, outcome string) bool {
	return vote.Seq <= decision.Seq && !e.has(func(s *reaction) bool {
		if s.Node != vote.Node || s.origin == nil || s.Seq < vote.Seq || s.Seq > decision.Seq {
			return false
		}
		sender := s.origin.Node
		return sender == coordinator || e.report(sender, outcome) != nil || e.crashedBetween(s.origin, s)
	})
}

func followedUndecidedWorker(e evidence, vote, decision *reaction, outcome string) bool {
	return decision.Kind == trace.Receive && decidedAlone(e, vote, decision, outcome)
}
