// Package node runs a machine.Machine over real sockets, with a write-ahead log and timers.
// Package sim runs the same machine in a deterministic simulation.
//
//	peers --> frames --+
//	program --> Do ----+--> loop: Step --> 1. records are persisted, and synced
//	timers ------------+                   2. messages go to the outboxes of their links
//	                                       3. timers are set
//	                                       4. the program is notified
//
// Applications do not need this package. They use package peer, unless they run a state machine of
// their own.
//
// One goroutine, the loop, owns the machine, its log and its timers. Other goroutines pass it
// functions to call.
//
// # Links
//
// A link carries messages in one direction between two nodes, over TCP, UDP or a Unix socket,
// depending on the receiver's address. It guarantees:
//
//	L1  while both nodes run, each message is delivered once and in order, despite
//	    broken connections and lost datagrams
//	L2  a message is acknowledged only when all its effects are on disk
//	L3  a message that is unacknowledged when its receiver crashes is delivered after the
//	    restart; it can arrive in two incarnations, but never twice in one
//	L4  messages that a node has not sent when it crashes are lost
//	L5  if 1024 messages are queued for a peer, further ones are dropped; with
//	    Config.Coalesce, so is a duplicate of a queued message
//
// Because of L3, a reply must identify its request if the protocol allows restarts. A core that
// tolerates message loss is unaffected by these rules.
//
// Every start of a node is a new incarnation, called a life, with a higher number. The sender opens
// a connection and sends hello. The receiver answers with its life and the number of the last
// message that it has accepted from this life of the sender. The sender continues from there, with
// at most 64 messages unacknowledged. If an acknowledgement does not arrive, it opens another
// connection and starts again with hello. The receiver accepts only the next number, so a broken
// stream and a lost datagram are handled alike.
//
// # Frames
//
// All numbers are little-endian.
//
//	 0 length of the frame, 4 bytes        24 number of the message
//	 4 "wP", version 1, kind: 1 hello,     32 ID of the message
//	   2 message, 3 acknowledgement        40 Lamport time of the message
//	 8 life of the sender                  48 hash of the group
//	16 life of the receiver, 0: unknown    56 sender, receiver, kind of the message,
//	                                          each after a length of 1 byte
//	                                          body
//	                                      -32 HMAC-SHA-256 of all before
//
// The key of the HMAC is the secret that all nodes share. Without it, an attacker cannot forge
// or alter a frame, nor replay one, because life numbers never repeat. An attacker can still read
// frames and break the connection. Without a secret, the HMAC only detects corruption.
//
// With Config.LinkSecrets each pair of nodes has its own key, which the receiver selects by the
// sender's ID in the frame. A faulty node can then speak only on its own links: it cannot send or
// acknowledge in another node's name, and its claim that the receiver was replaced is not believed.
//
// The group is the configuration that all nodes must share: their IDs and Config.Protocol.
// Two differently configured halves could each count as a majority. So a frame from another
// group is rejected, and the reply reports the mismatch to its sender.
//
// # Limits
//
// An unauthenticated connection is closed at its first invalid byte, after 10 s, or once 64 newer
// ones have arrived. A frame has at most 60000 bytes, and its length is checked before it is read.
// A peer that does not read its replies delays only itself.
package node
