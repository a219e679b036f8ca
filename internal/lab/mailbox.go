package lab

func mailboxes() *Protocol {
	return &Protocol{
		Name:  "mailbox",
		Title: "Mailboxes: threads that send and receive messages",
		Facts: []Fact{
			threadStates,
			{"messages", "A mailbox is a message queue. Send never waits for a receiver, and wakes one if any is asleep. Receive waits " +
				"for a message. Each message is delivered whole, to exactly one receiver, and in its sender's order. The trace " +
				"shows the operations inside send and receive; 'weensydb lab explain sync' describes them."},
			{"cost", "A message is copied twice: into the mailbox and out of it. A request and its reply are two messages."},
			threadFailures,
			{"limitations", "The queue grows without limit if senders are faster than receivers. A sender cannot choose among a " +
				"mailbox's receivers, and does not learn that its message was received."},
			{"remedy", "Limit the queue, as sync/bounded-buffer does. Have the receiver reply to a mailbox that only the sender reads."},
			{"source", "P. Brinch Hansen, The Nucleus of a Multiprogramming System, 1970. The code is in internal/lab/threads/mailbox.go."},
		},
		Scenarios: []Scenario{
			{
				Name: "producer-consumer", Line: "receive waits for a message, but send does not wait for a receiver",
				Lesson: "The consumer, thread 1, finds the mailbox empty and sleeps. The first message wakes it, but it is preempted. The " +
					"producer sends its second message and finishes without waiting. The consumer then receives both, whole and in " +
					"order. All synchronization is inside send and receive.",
				Faults: "delay 1->memory LOCK 2 by 20ms",
				World:  threadWorld("mailbox/producer-consumer"),
			},
			{
				Name: "double-delivery", Line: "two receivers get the same message",
				Lesson: "This receive incorrectly copies a message in one critical section and removes it in another. Thread 1 is " +
					"preempted in between, so thread 2 also copies message 1. Each then removes a message, and message 2 is lost. " +
					"The scenario two-receivers cures this.",
				Faults: "delay 1->memory LOCK 3 by 30ms",
				World:  threadWorld("mailbox/double-delivery"),
			},
			{
				Name: "two-receivers", Line: "each message wakes one receiver and is delivered once",
				Lesson: "Threads 1 and 2 sleep on the empty mailbox. The first send wakes only thread 1, and the second wakes thread 2. " +
					"A receiver copies and removes a message in one critical section, so no other can get it. A pool of workers " +
					"shares its jobs in this way.",
				World: threadWorld("mailbox/two-receivers"),
			},
			{
				Name: "shared-replies", Line: "two clients share a mailbox, and one takes the other's reply",
				Lesson: "Clients 1 and 2 ask the server, thread 3, to double 11 and 12. Both expect the reply in the same mailbox. Client 1 " +
					"is preempted, so client 2 receives the first reply: 22 instead of 24. A message is addressed to a mailbox, not " +
					"to a thread. The scenario client-server cures this.",
				Faults: "delay 1->memory LOCK 2 by 80ms",
				World:  threadWorld("mailbox/shared-replies"),
			},
			{
				Name: "client-server", Line: "a server replies to each client's own mailbox",
				Lesson: "Each request names its sender, and the server, thread 3, replies to that client's inbox. Client 1 is preempted as " +
					"in shared-replies, but its reply waits for it. A send followed by a receive is the basis of a remote procedure call.",
				Faults: "delay 1->memory LOCK 2 by 80ms",
				World:  threadWorld("mailbox/client-server"),
			},
		},
	}
}
