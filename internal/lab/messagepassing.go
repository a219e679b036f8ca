package lab

import (
	"fmt"
	"time"

	"weensydb/internal/lab/finding"
	"weensydb/internal/lab/models/mailbox"
	"weensydb/machine"
	"weensydb/sim"
)

func messagePassing() *Protocol {
	return &Protocol{
		Name:  "message-passing",
		Title: "Message passing: mailboxes between machines without common memory",
		Facts: []Fact{
			{"states", "A client is IDLE, WAITING or DONE. Each mailbox is a node, with a queue of messages and a list of waiting " +
				"receivers. One of the two is always empty."},
			{"messages", "REQUEST asks the server to double a number, and names the mailbox for the REPLY. RECEIVE asks a mailbox for " +
				"its next message. A sender never waits; a receiver waits until there is a message."},
			{"cost", "3 transmissions for each message: into the mailbox, a RECEIVE, and out of the mailbox."},
			{"failure model", "Messages may be delayed. None is lost, and no node crashes."},
			{"limitations", "A message is addressed to a mailbox, so its sender cannot choose among that mailbox's receivers."},
			{"remedy", "Give each client a return mailbox. The topic mailbox shows send and receive for threads that share memory."},
			{"source", "P. Brinch Hansen, The Nucleus of a Multiprogramming System, 1970. The code is in internal/lab/models/mailbox."},
		},
		Scenarios: []Scenario{
			{
				Name: "client-server", Line: "a server replies to each client's return mailbox",
				Lesson: "Ann and Ben ask the server to double 11 and 12. The first request finds the server waiting, and the second stays " +
					"in the queue until the server receives again. Each request names its client's own mailbox, so each reply " +
					"reaches the right client, whatever is delayed.",
				World: in(reordering, mailboxWorld("ann-box", "ben-box"), ""),
			},
			{
				Name: "shared-replies", Line: "two clients share a reply mailbox, and one takes the other's reply",
				Lesson: "Both clients wait for their replies at one mailbox. Ann's RECEIVE is delayed, so Ben is first in line, and gets " +
					"the reply to Ann's request: 22 instead of 24. The scenario client-server cures this.",
				Faults: "delay ann->replies RECEIVE 1 by 3ms",
				World:  in(reordering, mailboxWorld("replies", "replies"), ownReply),
			},
		},
	}
}

// The invariants of message passing.
const (
	ownReply   = "each client gets its own reply"
	allReplied = "every client gets a reply"
)

// mailboxWorld has a server and two clients, which expect their replies in these mailboxes.
func mailboxWorld(annInbox, benInbox machine.NodeID) *sim.Scenario {
	const requests = "requests"
	devices := []device{
		{"ann", &mailbox.Client{Requests: requests, Inbox: annInbox, Status: "IDLE"}},
		{"ben", &mailbox.Client{Requests: requests, Inbox: benInbox, Status: "IDLE"}},
		{requests, &mailbox.Mailbox{}},
		{"server", &mailbox.Server{Requests: requests}},
		{annInbox, &mailbox.Mailbox{}},
	}
	if benInbox != annInbox {
		devices = append(devices, device{benInbox, &mailbox.Mailbox{}})
	}
	s := networkOf(devices...)
	s.Links = sim.Star(requests, "ann", "ben", "server")
	s.Links = append(s.Links, sim.Link{"ann", annInbox}, sim.Link{annInbox, "ann"}, sim.Link{"ben", benInbox}, sim.Link{benInbox, "ben"})
	for _, inbox := range s.Nodes[4:] {
		s.Links = append(s.Links, sim.Link{"server", inbox})
	}
	s.Commands = []sim.Command{
		{After: 2 * time.Millisecond, Node: "ann", Do: mailbox.Double(11)},
		{After: 3 * time.Millisecond, Node: "ben", Do: mailbox.Double(12)},
	}
	s.Calm = 10 * time.Millisecond
	s.Invariants = []sim.Invariant{{Name: ownReply, Always: repliesMatch}, {Name: allReplied, Finally: bothAnswered}}
	return s
}

func repliesMatch(w *sim.World) error {
	for _, n := range w.History() {
		if a, ok := n.What.(mailbox.Answer); ok && a.Result != 2*a.Asked {
			return finding.Errorf("%s %v", finding.ID(n.Node), a)
		}
	}
	return nil
}

func bothAnswered(w *sim.World) error {
	if n := noticesOf[mailbox.Answer](w); n < 2 {
		return fmt.Errorf("%d of 2 replies have arrived", n)
	}
	return nil
}
