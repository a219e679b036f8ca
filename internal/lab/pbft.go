package lab

import (
	"fmt"
	"time"

	"weensydb/machine"
	"weensydb/sim"
)

func pbft() *Protocol {
	return &Protocol{
		Name:  "pbft",
		Title: "Practical Byzantine Fault Tolerance: replication with replicas that lie",
		ExploreWarning: "most PBFT scenarios have too many states for a complete search, and reaching --states can take many minutes; " +
			"see \"Model checking\" in docs/laboratory.md",
		Facts: []Fact{
			{"states", "In each view one replica is the primary and the others are backups. A request is pre-prepared, prepared, " +
				"committed and then executed, which makes it the next decision. A replica that suspects the primary is changing view."},
			{"messages", "REQUEST, PRE-PREPARE, PREPARE, COMMIT and REPLY order a request. VIEW-CHANGE and NEW-VIEW replace the primary. " +
				"CHECKPOINT truncates the log. STATUS asks for retransmissions, such as a CERTIFICATE. FETCH and STATE transfer " +
				"decisions. All are signed with ed25519."},
			{"cost", "1 request, 2n(n-1) messages between n replicas, and n replies: 29 messages for n = 4. Each replica also sends " +
				"STATUS every 15 ms, and CHECKPOINT after every second sequence number."},
			{"failure model", "Up to f of 3f+1 replicas behave arbitrarily, but cannot forge signatures. Messages may be lost, delayed, " +
				"duplicated and reordered. Any node may crash and recover its log. The timeout is 60 ms, and doubles with each view change."},
			{"limitations", "Two quorums of 2f+1 share f+1 replicas, of which one must be honest. With f+1 faulty replicas, both " +
				"safety and progress are lost. Progress also needs delays that are eventually bounded. The number of messages grows with the square of n."},
			{"remedy", "Use more replicas, which fail independently: 7 tolerate 2. WeensyDB itself replicates with Raft, and tolerates only crashes."},
			{"source", "M. Castro and B. Liskov, Practical Byzantine Fault Tolerance, OSDI 1999. 'weensydb peer agree' runs the same " +
				"code between real processes."},
		},
		Scenarios: []Scenario{
			{
				Name: "fault-free", Line: "four replicas order a request in three phases",
				Lesson: "The primary, replica 1, assigns sequence number 1 and sends 3 PRE-PREPAREs. The backups send 9 PREPAREs, " +
					"which show that a quorum has seen the same proposal. All send 12 COMMITs, which show that a quorum knows this. " +
					"With the request and 4 replies that makes 29 messages. The client accepts the result after f+1 = 2 equal replies.",
				World: in(sim.Model{Delay: time.Millisecond}, faultFreePBFT(4), ""),
			},
			{
				Name: "silent-backup", Line: "one of four replicas says nothing",
				Lesson: "Replica 4 is silent. The other three are a quorum, so the request is decided without any delay.",
				World:  in(hostile, pbftGroup{4, 1, 1, pbftFaults{"4": silentReplica}}.world(), ""),
			},
			{
				Name: "two-silent", Line: "f+1 silent replicas block the others",
				Lesson: "Replicas 3 and 4 are silent. Two replicas are no quorum, neither for the request nor for a view change. " +
					"They must not decide alone, because they cannot tell silent replicas from a partition.",
				World: endingAt(4*pbftTimeout, in(sim.Model{Delay: time.Millisecond},
					pbftGroup{4, 1, 1, pbftFaults{"3": silentReplica, "4": silentReplica}}.world(), requestsDecide)),
			},
			{
				Name: "view-change", Line: "the primary fails, and a prepared request keeps its number",
				Lesson: "The primary crashes after its PRE-PREPAREs, and a partition then drops the messages of replica 4. So only " +
					"replica 4 gets three COMMITs and executes the request. The client repeats its request to all replicas, " +
					"and 2 and 3 time out and send VIEW-CHANGE with their prepared certificates. Replica 4 joins them. Replica 2 starts view 1, and must propose " +
					"the same request for sequence number 1.",
				Faults: "crash 1 after send PRE-PREPARE 3\ncut 4->2,3 at 3500us for 73ms",
				World:  in(withDeath(hostile), pbftGroup{4, 1, 1, nil}.world(), ""),
			},
			{
				Name: "lying-primary", Line: "the primary proposes a different request to each backup",
				Lesson: "Replica 1 sends the real request to replica 2, and requests of its own invention to 3 and 4. The PREPAREs do " +
					"not match, so nothing is prepared. The backups time out and make replica 2 the primary. Replica 1 then sends the " +
					"client a wrong result, which no second reply confirms.",
				World: in(hostile, pbftGroup{4, 1, 1, pbftFaults{"1": lyingReplica}}.world(), ""),
			},
			{
				Name: "twins", Line: "two copies of the primary equivocate",
				Lesson: "Replica 1 runs twice with the same key. One twin gives sequence number 1 to ann's request and tells replicas 2 " +
					"and 3. The other gives it to ben's and tells replica 4. Only the first side is a quorum. Replica 4 learns the " +
					"decision from a commit certificate, and ben's request becomes decision 2.",
				World: in(hostile, twinPrimary.world(), ""),
			},
			{
				Name: "two-traitors", Line: "f+1 equivocating replicas split the honest ones",
				Lesson: "Replicas 1 and 2 both run as twins. One pair forms a quorum with replica 3, and the other with replica 4. " +
					"The two quorums share no honest replica, so 3 and 4 make different decisions. The scenario seven-replicas cures this.",
				World: in(sim.Model{Delay: time.Millisecond}, twoTraitors.world(), sameDecisions),
			},
			{
				Name: "seven-replicas", Line: "seven replicas tolerate the same two traitors",
				Lesson: "Replicas 1 and 2 equivocate as in two-traitors, but a quorum is now 5 of 7. The side with replicas 3, 4 and 5 " +
					"has one, and the side with 6 and 7 does not.",
				World: in(sim.Model{Loss: 0.05, Delay: 5 * time.Millisecond}, pbftGroup{7, 2, 1, pbftFaults{
					"1": twinReplicas([]machine.NodeID{"ann", "2", "3", "4", "5"}, []machine.NodeID{"ben", "2", "6", "7"}),
					"2": twinReplicas([]machine.NodeID{"ann", "1", "3", "4", "5"}, []machine.NodeID{"ben", "1", "6", "7"}),
				}}.world(), ""),
			},
			{
				Name: "replay", Line: "a replica repeats the signed messages of others",
				Lesson: "Replica 1 resends requests, proposals, votes and replies, all with valid signatures. A vote counts once for " +
					"its signer, whoever delivers it, and a request is executed once for its number. So the copies change nothing.",
				World: in(hostile, pbftGroup{4, 1, 1, pbftFaults{"1": replayingReplica("ann", "2", "3", "4")}}.world(), ""),
			},
			{
				Name: "checkpoints", Line: "stable checkpoints truncate the log",
				Lesson: "After sequence number 2, each replica sends CHECKPOINT with a hash of its decisions. Three equal ones make the " +
					"checkpoint stable. The replicas discard their log up to it, and move their watermarks from 1-4 to 3-6.",
				World: in(hostile, pbftGroup{4, 1, 3, nil}.world(), ""),
			},
			{
				Name: "state-transfer", Line: "a replica that was down fetches a verified state",
				Lesson: "Replica 3 is down while the others decide two requests and discard their messages. It restarts, receives the " +
					"certificate of checkpoint 2, and asks replica 4 for the decisions. Replica 4 lies, and its STATE does not match the " +
					"certified hash. Replica 3 drops it and asks replica 1.",
				Faults: "crash 3 at 1ms for 13ms",
				World:  in(hostile, pbftGroup{4, 1, 2, pbftFaults{"4": lyingReplica}}.world(), ""),
			},
		},
	}
}

type pbftFaults = map[machine.NodeID]pbftFault

var (
	twinPrimary = pbftGroup{4, 2, 1, pbftFaults{
		"1": twinReplicas([]machine.NodeID{"ann", "2", "3"}, []machine.NodeID{"ben", "4"}),
	}}
	twoTraitors = pbftGroup{4, 2, 1, pbftFaults{
		"1": twinReplicas([]machine.NodeID{"ann", "2", "3"}, []machine.NodeID{"ben", "2", "4"}),
		"2": twinReplicas([]machine.NodeID{"ann", "1", "3"}, []machine.NodeID{"ben", "1", "4"}),
	}}
)

// hostile is everything that PBFT tolerates besides its faulty replicas.
var hostile = sim.Model{Loss: 0.3, Repeat: 0.1, Delay: pbftTimeout / 2, Crashes: 2, Pauses: 1, Cuts: 1}

// faultFreePBFT has one request, and checks the number of messages. The number of forced writes
// depends on the order of delivery.
func faultFreePBFT(n int) *sim.Scenario {
	s, want := pbftGroup{n, 1, 1, nil}.world(), 1+2*n*(n-1)+n
	s.Invariants = append(s.Invariants, sim.Invariant{Name: exactCost, Finally: func(w *sim.World) error {
		if got := w.Tally().Messages; !disturbed(s, w) && got != want {
			return fmt.Errorf("%d messages, expected %d", got, want)
		}
		return nil
	}})
	return s
}

func endingAt(end time.Duration, s *sim.Scenario) *sim.Scenario {
	s.End = end
	return s
}
