// Package node runs a machine.Machine over real sockets, with a stable log and timers. The
// same machine runs in package sim, where a seed repeats everything.
//
//	peers --> frames --+
//	program --> Do ----+--> loop: Step --> 1. records are persisted, and synced
//	timers ------------+                   2. messages go to the outboxes of their links
//	                                       3. timers are set
//	                                       4. the program is notified
//
// One goroutine, the loop, has the machine, its log and its timers for itself. Others have it
// call functions.
//
// # Links
//
// A link leads from one node to another; there is one for each direction, over TCP, UDP or a
// Unix socket, by the address of the receiver. What holds of it:
//
//	L1  as long as both nodes live, each message arrives once, in the order sent,
//	    however often the connection ends and whatever datagrams are lost
//	L2  a message is acknowledged when all that it led to is on disk
//	L3  what a node has not acknowledged when it dies arrives in its next life; so that a
//	    message can arrive in two lives, but never twice in one
//	L4  what a node has not sent when it dies is lost
//	L5  if 1024 messages wait for a peer, further ones are lost; with Config.Coalesce, so is
//	    a copy of a message that still waits
//
// Because of L3 an answer must name what it answers, if the protocol has restarts. A core that
// is content with loss loses nothing by all this.
//
// It works as follows. Every start of a node is a life, with a number that is greater than
// before. The sender opens a connection, and says hello. The receiver answers with its life and
// the number of the last message that it has taken from this life of the sender. From there
// on the sender sends, at most 64 ahead of the acknowledgements; if one does not come, it opens
// another connection, and begins again with hello. The receiver takes the next number and no
// other. So a stream that breaks and a datagram that is lost are the same.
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
//	                                          each behind its length of 1 byte
//	                                          body
//	                                      -32 HMAC-SHA-256 of all before
//
// The key of the HMAC is the secret that all nodes share. Who does not know it can neither make
// a frame nor change one; nor play an old one again, because a life is never again. It can read
// them, and cut the connection. Without a secret the HMAC finds damage only.
//
// With Config.LinkSecrets each pair of nodes has its own key, which the receiver selects by the
// sender's ID in the frame. A faulty node can then speak only on its own links: it cannot send or
// acknowledge in another node's name, and its claim that the receiver was replaced is not believed.
//
// The group is all that the nodes must have been given alike: their IDs, and Config.Protocol.
// Two halves that do not know of each other would each take themselves for a majority. So a frame
// of another group is refused, and answered by one that tells its sender the same.
//
// # What others can do
//
// Whoever connects and is no peer is closed at its first wrong byte, or after 10 s, or when 64
// others have come since. A frame has at most 60000 bytes, which is checked before they are
// awaited. A peer that does not read its answers holds up nobody but itself.
package node
