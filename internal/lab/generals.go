package lab

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"weensydb/internal/lab/finding"
	"weensydb/internal/lab/models/generals"
	"weensydb/machine"
	"weensydb/sim"
)

// The invariants of the two generals.
const (
	bothOrNeither = "G1 both attack or neither"
	attackHappens = "G2 the attack takes place"
)

const (
	twoGeneralsName = "two-generals"

	generalAnn, generalBen machine.NodeID = "ann", "ben"

	maxAcks       = 500 // within the depth limit of an exploration
	attackRetries = 3
)

func twoGenerals() *Protocol {
	return &Protocol{
		Name:   twoGeneralsName,
		Title:  "Two generals: no agreement over a link that may lose messages",
		Leases: true,
		Facts: []Fact{
			{"states", "Each general counts the messages that have arrived. At dawn a general attacks if all that the protocol " +
				"prescribes have arrived, and otherwise retreats. An attack by one general alone fails."},
			{"messages", "Ann proposes ATTACK. Ben answers with an ACK, Ann acknowledges that with another, and so on: k in all. " +
				"A fault counts each direction separately, so Ann's first acknowledgement is 'ann->ben ACK 1'."},
			{"cost", "Exactly k+1 messages for k acknowledgements."},
			{"failure model", "Any message may be lost. Both generals follow the protocol, and their clocks agree on when it is dawn."},
			{"limitations", "The sender of the last message cannot know whether it arrived, so the sender's decision cannot depend " +
				"on it. If the receiver's decision does, its loss separates them. If not, the message is useless, and the same " +
				"argument applies to the one before it."},
			{"remedy", "None. Retransmission makes the separation unlikely. Two-phase commit has no deadline, and blocks instead."},
			{"source", "E. Akkoyunlu, K. Ekanadham and R. Huber, Some Constraints and Tradeoffs in the Design of Network " +
				"Communications, SOSP 1975. J. Gray, Notes on Data Base Operating Systems, 1978."},
		},
		Scenarios: []Scenario{
			{
				Name: "fault-free", Line: "every message arrives and both generals attack",
				Lesson: "Ann proposes the attack, and three acknowledgements follow: 4 messages. Drop any of the first three, " +
					"and both generals retreat. Drop the last, and Ben attacks alone.",
				World: in(timely, costs(mustAttack(allies(3, 0)), 4, 0), ""),
			},
			lastMessageLost(0), lastMessageLost(1), lastMessageLost(2), lastMessageLost(3),
			{
				Name: "retransmit", Line: "retransmission succeeds if the link recovers before dawn",
				Lesson: "Ann sends ATTACK up to 4 times, until Ben acknowledges it. The first ATTACK and the first ACK are lost, " +
					"and both generals still attack. This relies on an additional assumption: the link stops losing messages " +
					"before her last attempt.",
				Faults: "lose ann->ben ATTACK 1\nlose ben->ann ACK 1",
				World:  in(lossyLink(0.9), recoversInTime(mustAttack(allies(1, attackRetries))), ""),
			},
			{
				Name: "retransmit-fails", Line: "every acknowledgement is lost until dawn",
				Lesson: "Ben receives all 4 transmissions, and all his acknowledgements are lost. Ann cannot tell that from the " +
					"loss of all her own messages, so she retreats while Ben attacks. More attempts make this less likely, " +
					"but any number that fits before dawn can be lost.",
				Faults: "cut ben->ann at 0s",
				World:  in(lossyLink(0.9), allies(1, attackRetries), bothOrNeither),
			},
		},
	}
}

// lossyLink delivers a message in time or not at all.
func lossyLink(loss float64) sim.Model { return sim.Model{Loss: loss, Synchronous: true} }

// lastMessageLost returns the scenario with so many acknowledgements, and the loss that separates the generals.
func lastMessageLost(acks int) Scenario {
	sender, receiver, last := generalAnn, generalBen, "ATTACK 1"
	if acks%2 == 1 {
		sender, receiver = receiver, sender
	}
	if acks > 0 {
		last = fmt.Sprint("ACK ", (acks+1)/2)
	}
	return Scenario{
		Name: fmt.Sprint("acks-", acks),
		Line: fmt.Sprintf("message %d of %d is lost and %s attacks alone", acks+1, acks+1, sender),
		Lesson: fmt.Sprintf("The last message is lost. For its sender, %s, this run looks exactly like one without loss, so %[1]s "+
			"attacks. Its receiver, %s, retreats. Another acknowledgement only moves the problem to the other general. "+
			"On the command line, two-generals/acks-K shows this for any K from 0 to %d.", sender, receiver, maxAcks),
		Faults: fmt.Sprintf("lose %s->%s %s", sender, receiver, last),
		World:  in(lossyLink(min(0.9, 4/float64(acks+1))), allies(acks, 0), bothOrNeither),
	}
}

// withAcks returns the scenario two-generals/acks-K for a K that is not listed.
func withAcks(p *Protocol, count string) (*Scenario, error) {
	acks, err := strconv.Atoi(count)
	if err != nil || acks < 0 || acks > maxAcks {
		return nil, fmt.Errorf("the number of acknowledgements must be from 0 to %d, not %q", maxAcks, count)
	}
	s := lastMessageLost(acks)
	p.adopt(&s)
	return &s, nil
}

// allies returns two generals who attack if they have received all of their messages.
func allies(acks, retries int) *sim.Scenario {
	dawn := time.Duration(acks+retries+1) * generals.Timeout
	return &sim.Scenario{
		Nodes: []machine.NodeID{generalAnn, generalBen},
		New: func(id machine.NodeID) machine.Machine {
			if id == generalAnn {
				return &generals.Ally{Peer: generalBen, Acks: acks, Needs: (acks + 1) / 2, Retries: retries}
			}
			return &generals.Ally{Peer: generalAnn, Acks: acks, Needs: acks/2 + 1}
		},
		Describe: func(body []byte) string { // a bare number would look like the count of a fault
			number, _ := strconv.Atoi(string(body))
			return fmt.Sprintf("step %d of %d", number+1, acks+1)
		},
		Commands: []sim.Command{
			{Node: generalAnn, Do: generals.Propose{}},
			{After: dawn, Node: generalAnn, Do: generals.Dawn{}},
			{After: dawn, Node: generalBen, Do: generals.Dawn{}},
		},
		Invariants: []sim.Invariant{{Name: bothOrNeither, Finally: attackTogether}},
		Calm:       dawn, End: dawn + generals.Timeout,
	}
}

// mustAttack excludes the protocol in which both generals always retreat.
func mustAttack(s *sim.Scenario) *sim.Scenario {
	s.Invariants = append(s.Invariants, sim.Invariant{Name: attackHappens, Finally: func(w *sim.World) error {
		if orderDecidedBy(w, generalAnn) != generals.Attack {
			return errors.New("neither general attacks")
		}
		return nil
	}})
	return s
}

// recoversInTime ends the random faults before the last retransmission.
func recoversInTime(s *sim.Scenario) *sim.Scenario {
	s.Calm = attackRetries * generals.Timeout
	return s
}

// orderDecidedBy returns the decision of a general, or nothing.
func orderDecidedBy(w *sim.World, id machine.NodeID) generals.Order {
	for _, n := range w.History() {
		if d, ok := n.What.(generals.Decision); ok && n.Node == id {
			return d.Order
		}
	}
	return ""
}

func attackTogether(w *sim.World) error {
	switch ann, ben := orderDecidedBy(w, generalAnn) == generals.Attack, orderDecidedBy(w, generalBen) == generals.Attack; {
	case ann && !ben:
		return finding.Errorf("%s attacks alone", finding.ID(generalAnn))
	case ben && !ann:
		return finding.Errorf("%s attacks alone", finding.ID(generalBen))
	}
	return nil
}
