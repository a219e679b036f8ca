package lab

import (
	"time"

	"weensydb/sim"
)

func transportLayer() *Protocol {
	return &Protocol{
		Name:  "network",
		Title: "UDP and TCP: datagrams, a reliable stream and congestion control",
		Facts: []Fact{
			{"states", "A stream has TCP's states, from SYN-SENT to TIME-WAIT. The sender keeps data until it is acknowledged, and has at " +
				"most cwnd segments in flight. The window doubles in each round trip up to ssthresh, then grows by one. " +
				"Three duplicate ACKs or an ECN mark halve it. A timeout resets it to 1, and slow start begins again. In each case " +
				"ssthresh becomes half of the old window, but at least 2. The receiver keeps segments that follow a gap."},
			{"messages", "SYN, SYN-ACK and ACK open a connection. DATA has the sequence number of its first byte, and ACK names the next " +
				"byte expected. FIN closes one direction. RST answers a segment of an unknown connection."},
			{"cost", "2k+7 messages for k segments: 3 to open, 2 per segment, and 4 to close."},
			{"failure model", "Packets may be lost, duplicated, delayed and reordered, and the node 'cable' flips bits. Hosts do not crash; a crash would end their connections."},
			{"limitations", "Segments have 8 or 24 bytes. The timeout is not adapted to the round trip and doubles only twice, and a sender " +
				"never gives up. There is no flow control and no selective acknowledgement. ECN is not negotiated, TIME-WAIT does not " +
				"end, and acknowledgements bypass the bottleneck. The 16-bit checksum detects every single flipped bit, but not all combinations."},
			{"remedy", "Real TCP estimates the round trip (RFC 6298) and acknowledges selectively (RFC 2018). TLS detects what a checksum misses."},
			{"source", "RFC 9293 (TCP), RFC 5681 (congestion control) and RFC 3168 (ECN). D. Chiu and R. Jain, Analysis of the Increase and " +
				"Decrease Algorithms for Congestion Avoidance in Computer Networks, Computer Networks and ISDN Systems 17(1), 1989."},
		},
		Scenarios: []Scenario{
			{
				Name: "datagrams", Line: "a lost datagram leaves a gap in the data",
				Lesson: "The client sends a sentence in six datagrams, and the second is lost. Nobody notices: the server's program " +
					"gets the third one next. Datagrams can also arrive twice or out of order. The scenario retransmission cures this.",
				Faults: "lose client->server DATAGRAM 2",
				World:  in(bestEffort, datagramWorld(), bytesIntact),
			},
			{
				Name: "handshake", Line: "three messages open a connection",
				Lesson: "The client's SYN carries its initial sequence number. The server's SYN-ACK acknowledges that number plus one, and " +
					"carries its own. The client's ACK acknowledges that in turn. Each side now knows that the other has its number.",
				World: in(jitter, costs(handshakeWorld(), 3, 0), ""),
			},
			{
				Name: "stream", Line: "handshake, segments, acknowledgements and close",
				Lesson: "The three-way handshake exchanges the initial sequence numbers. The sentence is cut into six segments, and " +
					"each is acknowledged. Then each side closes its direction with a FIN: 19 messages in all.",
				World: in(jitter, costs(streamWorld(streamText), 19, 0), ""),
			},
			{
				Name: "retransmission", Line: "a stream repairs loss, duplication and reordering",
				Lesson: "The first segment arrives twice, and its sequence number exposes the copy. The second is lost. The server " +
					"keeps the third, but acknowledges only what precedes the gap. After a timeout the client sends the second again, " +
					"and the server delivers both in order.",
				Faults: "repeat client->server DATA 1 by 1ms\nlose client->server DATA 2",
				World:  in(bestEffort, streamWorld(streamText), ""),
			},
			{
				Name: "no-checksum", Line: "a flipped bit reaches the program",
				Lesson: "The cable flips a bit in a segment. These hosts do not verify checksums, so the server acknowledges the " +
					"segment and delivers the wrong bytes. The seed chooses the flips, and a run without any is green. " +
					"The scenario checksum cures this.",
				World: in(sim.Model{}, noisyWorld(false), bytesIntact),
			},
			{
				Name: "checksum", Line: "a checksum turns corruption into loss",
				Lesson: "The cable flips bits in data and in headers. The receiver finds that the checksum does not match and drops " +
					"the packet. To the sender that is a loss, which retransmission repairs.",
				World: in(bestEffort, noisyWorld(true), ""),
			},
			{
				Name: "slow-start", Line: "the congestion window finds the capacity of a link",
				Lesson: "The window starts at one segment and doubles in each round trip, until the queue of the link overflows. Three " +
					"duplicate ACKs signal the loss: the client retransmits at once and halves the window. From then on the window " +
					"grows by one segment per round trip until the next loss, which draws a sawtooth. A loss that only a " +
					"timeout detects costs more: the window restarts at one segment.",
				World: in(sim.Model{Loss: 0.05, Delay: 2 * time.Millisecond}, slowStartWorld(), ""),

				Unexplorable: dependsOnTiming,
			},
			{
				Name: "additive-decrease", Line: "a late flow does not catch up",
				Lesson: "Flow a fills the link before b starts. When 7 packets are queued, the link marks packets (ECN), and each sender " +
					"shrinks its window by one segment. Both windows rise and fall by the same amounts, so a still leads after 360 segments. " +
					"On this link the flows would converge too, but later. The scenario fair-share cures this.",
				World: in(jitter, sharingWorld(true), sharesConverge),

				Unexplorable: dependsOnTiming,
			},
			{
				Name: "fair-share", Line: "additive increase and multiplicative decrease share a link fairly",
				Lesson: "The flows start as in additive-decrease, but a mark halves the window. Each halving also halves the difference " +
					"between the windows, while growth preserves it. Of the last 100 segments, each flow must have sent at least 40. " +
					"A loss sets one flow back, so after an injected fault the flows get up to 720 more segments to converge again.",
				World: in(jitter, sharingWorld(false), ""),

				Unexplorable: dependsOnTiming,
			},
			{
				Name: "set-and-get", Line: "a WeensyDB set and get through all layers, over a lossy link",
				Lesson: "The client stores a value and reads it back, in memcached's text protocol. The stream cuts the requests into " +
					"segments, which cross a switch and a NAT router. The link to the server loses a part of the set and a part of the " +
					"value. The server runs WeensyDB's own parser and Table. '--format pcap' writes the packets for Wireshark.",
				Faults: "lose router->server DATA 2\nlose server->router DATA 2",
				World:  in(sim.Model{Loss: 0.2, Repeat: 0.1, Delay: streamTimeout}, databaseWorld(), ""),

				Unexplorable: realTable,
			},
		},
	}
}
