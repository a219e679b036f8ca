package lab

import (
	"slices"
	"time"

	"weensydb/sim"
)

func sharedPages() *Protocol {
	return &Protocol{
		Name:  "dsm",
		Title: "Distributed shared memory: write-update, single writer and false sharing",
		Facts: []Fact{
			{"states", "Words 0 and 1 are on page 0, and words 2 and 3 on page 1. With write-update, the home has every page and " +
				"knows its copies. With a single writer, each node has no, read or write access to a page; the owner knows the " +
				"copies, and the manager knows the owner. Node 1 is the first owner."},
			{"messages", "PAGE answers READ. Write-update: WRITE goes to the home, which sends UPDATE to each copy, and DONE when all " +
				"have sent ACK. Single writer: the manager forwards READ and WRITE to the owner. A writer receives PAGE, sends " +
				"INVALIDATE to each copy, and writes when all have sent ACK."},
			{"cost", "With c other copies. Write-update: 2 messages for a first read, and 2+2c for every write. Single writer: 3 for " +
				"a read fault and 3+2c for a write fault, or 2c at the owner. A hit costs nothing."},
			{"failure model", "Messages may be late but are not lost, and nodes may pause but do not crash. The single-writer " +
				"protocol needs links that keep their order."},
			{"limitations", "This write-update protocol is not linearizable, because a copy shows a new value before all copies " +
				"have it. A second phase that holds back reads until then would make it so. A single writer moves a whole page for one word. Neither survives a crash."},
			{"remedy", "Put data that different nodes write on different pages. To survive crashes, keep the pages in a replicated " +
				"database, as WeensyDB's package dsm does."},
			{"source", "K. Li and P. Hudak, Memory Coherence in Shared Virtual Memory Systems, ACM Transactions on Computer Systems 7(4), 1989. " +
				"The code is in internal/lab/models/pages."},
		},
		Scenarios: []Scenario{
			{
				Name: "write-update", Line: "the home sends each write to every copy",
				Lesson: "Nodes 2 and 3 fetch the page, with 2 messages each. Node 1 writes: WRITE, two UPDATEs, two ACKs and DONE, " +
					"2+2c = 6 messages. Both readers then see the new value without a message.",
				World: in(slowLinks, costs(writeUpdate(false, writeBetweenReads), 2*2+6, 0), ""),
			},
			{
				Name: "update-contention", Line: "concurrent writes reach all copies in one order",
				Lesson: "Nodes 1 and 2 write the same word while node 3 reads it. The home finishes one write before it starts the " +
					"next, so every copy takes the values in the same order.",
				World: in(slowLinks, writeUpdate(false, contendedWord...), ""),
			},
			{
				Name: "update-no-acks", Line: "the home does not wait for acknowledgements and a read is stale",
				Lesson: "The home sends DONE together with the UPDATEs, and the one for node 2 is late. Node 2 reads its old copy " +
					"after the write has completed. A program that had heard of the write by other means would not find it.",
				Faults: "delay home->2 UPDATE 1 by 8ms",
				World:  in(slowLinks, writeUpdate(true, writeBetweenReads), noStaleRead),
			},
			{
				Name: "update-in-progress", Line: "during a write, a later read returns an older value",
				Lesson: "The UPDATE for node 3 is late. Node 2 reads the new value, and afterwards node 3 reads the old one. Neither " +
					"read is stale, because the write is still in progress, but no single instant can be its time. The " +
					"scenario single-writer cures this.",
				Faults: "delay home->3 UPDATE 1 by 8ms",
				World:  in(slowLinks, linearizableWords(writeUpdate(false, writeDuringReads...)), wordsLinearizable),
			},
			{
				Name: "single-writer", Line: "a writer takes the page and invalidates every copy",
				Lesson: "Nodes 2 and 3 fetch the page from its owner, node 1, with 3 messages each. Node 4 takes the page and " +
					"invalidates both copies: 3+2c = 7 messages. Its second write costs nothing. Node 2 must fetch the page again.",
				World: in(orderedLinks, costs(singleWriter(false, memoryProgram{steps: []memoryStep{
					readAt("2", 0), readAt("3", 0), writeAt("4", 0, 1), writeAt("4", 0, 2), readAt("2", 0),
				}}), 2*3+7+3, 0), ""),
			},
			{
				Name: "writer-contention", Line: "concurrent writers pass the page along",
				Lesson: "Nodes 1 and 2 write the same word while node 3 reads it. The manager orders the requests, and a node that " +
					"still waits for the page queues those that follow its own. Each word is linearizable.",
				World: in(orderedLinks, singleWriter(false, contendedWord...), ""),
			},
			{
				Name: "invalidate-no-acks", Line: "a writer does not wait for acknowledgements and a read is stale",
				Lesson: "Node 1 writes as soon as it has sent the INVALIDATEs, and the one for node 2 is late. For that time the " +
					"page has both a writer and a reader, and node 2 reads the old value after the write has completed.",
				Faults: "delay 1->2 INVALIDATE 1 by 8ms",
				World:  in(orderedLinks, only(noStaleRead, singleWriter(true, writeBetweenReads)), noStaleRead),
			},
			{
				Name: "dead-owner", Line: "the owner crashes and the page is lost",
				Lesson: "Node 2 takes the page, writes it and crashes. The manager still forwards all requests to it, so " +
					"the next node that faults on the page waits forever.",
				Faults: "crash 2 at 4ms",
				World:  in(withDeath(orderedLinks), singleWriter(false, contendedWord...), accessesEnd),
			},
			{
				Name: "false-sharing", Line: "two nodes write different words of one page",
				Lesson: "Node 2 writes only word 0 and node 3 only word 1, four times each and in turn. They share no data, but " +
					"they share a page, so every write faults: 8 page transfers and 24 messages. The scenario padding cures this.",
				World: in(orderedLinks, costs(singleWriter(false, writeInTurn(0, 1, 4)), 8*3, 0), ""),
			},
			{
				Name: "padding", Line: "the same program with each word on its own page",
				Lesson: "The program is that of false-sharing, but node 3 uses word 2, on the next page. Each node faults once and " +
					"then keeps its page: 2 page transfers and 6 messages, however often they write.",
				World: in(orderedLinks, costs(singleWriter(false, writeInTurn(0, 2, 4)), 2*3, 0), ""),
			},
		},
	}
}

var (
	slowLinks    = sim.Model{Delay: 10 * time.Millisecond, Pauses: 1}
	orderedLinks = sim.Model{Delay: 10 * time.Millisecond, Pauses: 1, Ordered: true}
)

var (
	writeBetweenReads = memoryProgram{steps: []memoryStep{readAt("2", 0), readAt("3", 0), writeAt("1", 0, 1), readAt("2", 0), readAt("3", 0)}}
	writeDuringReads  = []memoryProgram{
		{steps: slices.Repeat([]memoryStep{readAt("2", 0), readAt("3", 0)}, 4)},
		{start: 5 * time.Millisecond, steps: []memoryStep{writeAt("1", 0, 1)}},
	}
	contendedWord = []memoryProgram{
		{start: 3 * time.Millisecond, steps: []memoryStep{writeAt("1", 0, 1)}},
		{steps: []memoryStep{writeAt("2", 0, 2)}},
		{steps: []memoryStep{readAt("3", 0), readAt("3", 0)}},
	}
)

// writeInTurn returns a program in which nodes 2 and 3 take turns at writing a word each.
func writeInTurn(word2, word3, times int) (p memoryProgram) {
	for i := 1; i <= times; i++ {
		p.steps = append(p.steps, writeAt("2", word2, i), writeAt("3", word3, i))
	}
	return p
}
