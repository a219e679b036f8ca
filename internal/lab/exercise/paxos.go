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
		{outageStage, sim.Model{}, paxosOutage},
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

// paxosOutage interrupts a ballot of node 1, which in some runs has a rival. Every fifth run tests
// an acceptor's memory instead.
func paxosOutage(r *run, random *rand.Rand) {
	if r.seed%5 == 0 {
		b := newBallots(r, random)
		expiredPromise(b, "1", "2", "3")
		b.finish()
		return
	}
	r.outageCase -= int(r.seed / 5) // those runs use no case
	withOutage(func(r *run, random *rand.Rand) {
		paxosRun(0)(r, random)
		r.command(0, 1, "propose", 100)
		if r.outageCase < outageCases {
			r.command(outage-longestTimeout, 2, "propose", 200)
		}
	})(r, random)
}

func paxosCauses() []cause {
	return []cause{
		{"a decided value was proposed", nil, "Check where the value came from. The empty value in a promise must not be adopted, and an accepted one must survive a restart."},
		{"one value is decided", lacksMajority, "A proposer ends a phase without a majority. It must not count a duplicate or a reply to an earlier ballot, or settle for fewer replies."},
		{"one value is decided", forgetsReply, "An acceptor replies without having logged its promise or the accepted value, and forgets it in a crash."},
		{"one value is decided", nil, "Check that each ballot is unique, counts no reply to an earlier ballot, and has one value: that of the highest accepted ballot, if any. Promises and accepted values must never expire or be lost in a crash. A node must also log its own last ballot, so that it does not reuse it after a restart."},
		{"every proposer learns the decision", nil, "Check that both phases are answered, that a majority suffices, and that higher ballots follow, after random waits, for as long as it takes."},
	}
}

// lacksMajority reports whether a reply has made a proposer end a phase, although fewer than two
// nodes had answered the request.
func lacksMajority(e evidence) bool {
	names := messageNames(*e.run)
	began := map[machine.NodeID]*reaction{} // each node's latest ballot
	for _, s := range e.steps {
		switch {
		case s.sends(names[prepare]):
			began[s.Node] = s
		case s.receives(names[promise]) && s.sends(names[accept]):
			// After a crash, a ballot can be reused through a mistake in the acceptor's log.
			mayBeReused := began[s.Node] == nil || s.origin.origin != nil && e.crashedBetween(s.origin.origin, s)
			if !mayBeReused && e.countReplies(names[prepare], began[s.Node], s) < 2 {
				return true
			}
		case s.receives(names[accepted]) && len(s.sent)+len(s.notices) > 0:
			if s.origin.receives(names[accept]) && e.countReplies(names[accept], s.origin.origin, s) < 2 {
				return true
			}
		}
	}
	return false
}

// countReplies returns the number of nodes that have answered the requests of one step, up to a reply
// in another. A node that sends itself no request is assumed to count its own vote.
func (e evidence) countReplies(name string, request, reply *reaction) int {
	voters := map[machine.NodeID]bool{}
	if !slices.ContainsFunc(request.sent, func(m *trace.Message) bool { return m.To == m.From && m.Kind == name }) {
		voters[request.Node] = true
	}
	for _, s := range e.steps {
		isReply := s.Node == reply.Node && s.Seq <= reply.Seq && s.receives(reply.Message.Kind)
		answers := func(m *trace.Message) bool { return sameContent(m, s.origin.Message) }
		if isReply && slices.ContainsFunc(request.sent, answers) {
			voters[s.Message.From] = true
		}
	}
	return len(voters)
}

// forgetsReply reports whether an acceptor has granted another node's request, which changed its state
// but not its log, and has crashed since.
func forgetsReply(e evidence) bool {
	names := messageNames(*e.run)
	return e.has(func(s *reaction) bool {
		grants := s.origin != nil && s.origin.Node != s.Node && (s.sends(names[promise]) || s.sends(names[accepted]))
		return grants && s.State != nil && !s.logged && e.crashedBetween(s, e.last())
	})
}
