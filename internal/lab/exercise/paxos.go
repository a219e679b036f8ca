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

func paxos() Exercise {
	return Exercise{Name: "paxos", Title: "Single-decree Paxos", nodes: 3, notices: []string{"decide"}, random: true, causes: paxosCauses(), stages: []stage{
		{"one proposer, and a node may die", sim.Model{Deaths: 1}, paxosRun(1)},
		{"competing proposers", sim.Model{}, paxosRun(3)},
		{"a shared acceptor restarts", sim.Model{}, paxosSharedAcceptor},
		{"old and reused ballots", sim.Model{}, paxosOldBallots},
		{"lost, late and duplicate messages", sim.Model{Loss: 0.5, Repeat: 0.5, Delay: 20 * ms, Cuts: 2}, paxosRun(3)},
		{"broken and slow links", sim.Model{}, paxosBadLinks},
		{"crashes", sim.Model{Loss: 0.4, Delay: 10 * ms, Crashes: 8}, paxosRun(5)},
	}}
}

func paxosRun(proposals int) func(*run, *rand.Rand) {
	return func(r *run, random *rand.Rand) {
		r.End = 1000 * ms
		spread := 2 << random.IntN(4)
		for i := range proposals {
			r.command(upTo(random, spread), 1+random.IntN(3), "propose", 100*(i+1))
		}
		r.Invariants = []sim.Invariant{
			{Name: "a decided value was proposed", Always: eachNotice(func(_ *sim.World, n notice, _ []notice) error {
				if !slices.ContainsFunc(r.Commands, func(c sim.Command) bool { return c.After <= n.time && c.Do == signal{"propose", n.Value} }) {
					return fmt.Errorf("node %s decides %d", n.node, n.Value)
				}
				return nil
			}, "decide")},
			{Name: "one value is decided", Always: eachNotice(func(_ *sim.World, n notice, earlier []notice) error {
				if len(earlier) > 0 && earlier[0].Value != n.Value {
					return fmt.Errorf("node %s decides %d, but node %s decided %d", n.node, n.Value, earlier[0].node, earlier[0].Value)
				}
				return nil
			}, "decide")},
			{Name: "every proposer learns the decision", Finally: eachNode(func(w *sim.World, n *node) error {
				if n.command.Name == "propose" && len(of(n.id, notices(w, "decide"))) == 0 {
					return fmt.Errorf("node %s has reported none", n.id)
				}
				return nil
			})},
		}
	}
}

// Two stages script faults that a sim.Model rarely combines. Most mistakes show only if
// two proposers reach different majorities, and the node that they share is slow or restarts.

func paxosBadLinks(r *run, random *rand.Rand) {
	paxosRun(4)(r, random)
	for _, from := range r.Nodes {
		for _, to := range r.Nodes {
			if verb := random.IntN(3); from != to && verb < 2 {
				r.script = append(r.script, sim.Fault{
					Do: []sim.Verb{sim.Cut, sim.Clog}[verb], From: string(from), To: string(to), At: upTo(random, 4), For: ms + upTo(random, 40),
				})
			}
		}
	}
}

func paxosSharedAcceptor(r *run, random *rand.Rand) {
	paxosRun(2)(r, random)
	order := random.Perm(3)
	a, b, shared := r.Nodes[order[0]], r.Nodes[order[1]], r.Nodes[order[2]]
	r.Commands[0].Node, r.Commands[1].Node = a, b
	r.script = sim.Script{{Do: sim.Cut, From: string(a), To: string(b), Both: true, For: r.Calm}}
	for _, at := range random.Perm(10)[:4] {
		r.script = append(r.script, sim.Fault{Do: sim.Crash, From: string(shared), At: time.Duration(at)*ms + ms/2, For: ms / 10})
	}
}

func paxosCauses() []cause {
	usesOldReplyAndCrashes := func(e evidence) bool { return hasCrash(e) && usesOldReply(e) }
	return []cause{
		{"a decided value was proposed", nil, "A proposer adopts the empty value of an acceptor that has accepted nothing, or counts replies without having a value."},
		{"one value is decided", usesOldReplyAndCrashes, "A proposer counts a reply to an earlier ballot, or uses that ballot again after a restart."},
		{"one value is decided", usesOldReply, "A proposer counts a reply to an earlier ballot for its current one."},
		{"one value is decided", countsDuplicate, "A proposer counts messages instead of acceptors, so a duplicate completes its majority."},
		{"one value is decided", hasCrash, "A node forgets a promise, an accepted value or its own last ballot in a crash; each must be logged before it is sent."},
		{"one value is decided", hasNoFault, "Two proposers use the same ballot, a proposer keeps its own value although another was accepted, or an acceptor breaks a promise."},
		{"one value is decided", nil, "A proposer keeps votes from an earlier ballot, ignores the value of the highest accepted one or sends two values in one, or an acceptor breaks a promise."},
		{"every proposer learns the decision", hasCrash, "A proposer waits for all acceptors instead of a majority, or does not retry with a higher ballot."},
		{"every proposer learns the decision", nil, "A proposer never completes both phases: it does not retry with a higher ballot, or rivals retry without a random wait."},
	}
}

// usesOldReply reports whether a node's state was changed by the reply to a request that it sent
// before its latest ballot began.
func usesOldReply(e evidence) bool {
	var step trace.Event                 // that has caused the following sends
	var hasProposed bool                 // some node has got a command
	var prepare string                   // the name of the first message since then that is no reply
	began := map[machine.NodeID]uint64{} // the row of each node's latest PREPARE step
	sentAt := map[uint64]uint64{}        // rows, by message
	requestAt := map[uint64]uint64{}     // the rows of requests, by reply
	for _, event := range e.events {
		switch m := event.Message; event.Kind {
		case trace.Start, trace.Command, trace.Timer:
			step = event
			hasProposed = hasProposed || event.Kind == trace.Command
		case trace.Receive:
			step = event
			if request, isReply := requestAt[m.ID]; isReply && request < began[event.Node] && event.State != nil {
				return true
			}
		case trace.Send:
			sentAt[m.ID] = event.Seq
			if prepare == "" && hasProposed && step.Kind != trace.Receive {
				prepare = m.Kind
			}
			if m.Kind == prepare {
				began[event.Node] = step.Seq
			} else if step.Kind == trace.Receive && step.Message.From == m.To {
				requestAt[m.ID] = sentAt[step.Message.ID]
			}
		}
	}
	return false
}
