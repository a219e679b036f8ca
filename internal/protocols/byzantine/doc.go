// Package byzantine implements Practical Byzantine Fault Tolerance (Castro and Liskov, 1999) as a
// [machine.Machine]. A group of n >= 4 replicas agrees on a numbered sequence of values, although
// up to f = (n-1)/3 of them behave arbitrarily. Safety needs no timing assumption. Progress needs
// message delays that are eventually bounded.
//
// Give a [Replica] or a [Client] the command [Propose]. Every honest replica then notifies
// [Decided], in the same order, and the proposer notifies [Accepted].
//
// # Quorums
//
// A quorum is q = floor((n+f)/2)+1 replicas, which is 2f+1 if n = 3f+1. Any two quorums share an
// honest replica, and the honest replicas alone are a quorum. A certificate is q matching signed votes.
//
// # Normal case
//
//  1. A client numbers its requests, and sends one at a time to the primary. After a quarter of the
//     timeout it sends it to all replicas. A replica sends its own requests to all at once.
//  2. The primary of view v is replica v mod n. It assigns a sequence number and sends PRE-PREPARE.
//  3. A backup accepts one PRE-PREPARE per view and sequence number, and sends PREPARE.
//  4. With q matching votes, counting the PRE-PREPARE, the request is prepared. The replica sends COMMIT.
//  5. With q matching COMMITs, it is committed. Requests are executed in sequence order.
//  6. Each replica sends REPLY. The client accepts f+1 equal replies.
//
// That costs 1 request, 2n(n-1) messages between replicas, and n replies. Executing a request appends
// it to the history of decisions, unless its number is not above that member's previous one. So a
// request is executed once, and decision numbers can be lower than sequence numbers.
//
// # View changes
//
// A replica whose oldest pending request is not executed within the timeout stops voting, and sends
// VIEW-CHANGE with its stable checkpoint and its prepared certificates. It also does so when f+1
// others ask for later views. The next primary sends q VIEW-CHANGE messages as NEW-VIEW. Every replica
// verifies them and derives the same plan: for each sequence number after the latest checkpoint, the
// request prepared in the highest view, or the null request in a gap. Backups accept only
// PRE-PREPAREs that follow the plan. (The paper puts these inside NEW-VIEW; they are separate here to
// keep it small.) A committed request was prepared by a quorum, so one of any q VIEW-CHANGE messages
// has its certificate, and it keeps its sequence number.
//
// Once a quorum has asked for a view, the timer runs again and leads to the next one. The timeout
// doubles with each view change, and is reset when a request is executed. A timeout during a state
// transfer is postponed once, until half a timeout after its end.
//
// # Checkpoints and state transfer
//
// After every K = Config.Interval sequence numbers, a replica sends CHECKPOINT with the length and
// the hash of its history, where hash(i) = SHA-256(hash(i-1), digest of request i) and hash(0) is
// empty. A quorum makes the checkpoint stable, and the log up to it is discarded. With a stable
// checkpoint at h, a replica accepts only sequence numbers in (h, h+2K].
//
// A replica that learns of a stable checkpoint beyond its own state sends FETCH to one replica after
// another. STATE carries about 32 KiB of decisions, latest chunk first, so each chunk is verified
// against the certificate's hash chain before it is kept.
//
// # Retransmission
//
// Every replica sends STATUS four times per timeout. The others answer with what it lacks: the
// stable checkpoint, commit certificates, the NEW-VIEW, or their own votes. The rate does not
// adapt to load, so set node.Config.Coalesce when package internal/protocols/node runs a replica.
//
// # Memory
//
// A replica keeps 2K slots with at most 3n votes each, one VIEW-CHANGE per replica and one pending
// request per member. Only the history grows, by one entry per decision. It is never truncated, and
// any member, even a faulty one, can add to it by proposing values.
//
// # Messages
//
// Numbers are unsigned varints. Strings and lists start with their length.
//
//	header       kind (1 byte), view, seq, number, digest (string)
//	certificate  header, list of (sender (1 byte), signature (64 bytes)) in ascending order
//	message      header, sender (1 byte), value (string), list of certificates, list of parts,
//	             signature (string), list of requests
//
// Members are numbered from 0, replicas first. Parts and requests are messages without parts or
// requests of their own. The ed25519 signature covers "weensydb pbft 1", a zero byte, the group's
// name, and the fields before the signature. The name is the SHA-256 of n, K, and each member's ID
// (string) and public key. The digest of a request is the SHA-256 of the fields before its
// signature; the null request has an empty digest. A vote in a certificate is the signature of a
// message with only that header and sender.
//
//	 1 REQUEST      number, value
//	 2 PRE-PREPARE  view, seq, digest; the request
//	 3 PREPARE      view, seq, digest
//	 4 COMMIT       view, seq, digest
//	 5 REPLY        view, number of the decision, digest of the request
//	 6 CHECKPOINT   seq, number of decisions, digest of the history
//	 7 VIEW-CHANGE  view; certificates of the stable checkpoint (without votes at 0) and of the
//	                prepared requests; those requests
//	 8 NEW-VIEW     view; parts: q VIEW-CHANGE messages
//	 9 STATUS       latest view entered, seq executed, number: seq of the stable checkpoint
//	10 CERTIFICATE  a stable checkpoint, or a commit certificate and its request
//	11 FETCH        seq: decisions that the sender has, number: the last one that it wants
//	12 STATE        number and digest of the history before the chunk; parts: unsigned requests
//
// With K = 4 and up to 13 replicas, every message fits in a frame of package internal/protocols/node.
//
// Groups with the same name accept each other's messages, so a new group needs new keys.
//
// # Log
//
// Records have the format of messages. The first, of kind 13, has the member's number and the group's
// name as its digest. Then come the member's own REQUEST and VIEW-CHANGE messages, each accepted
// PRE-PREPARE, NEW-VIEW and STATE, and each certificate (prepared, commit or checkpoint) as kind 10.
// Kind 14 ends a state transfer at seq. A record is durable before the votes that follow from it
// are sent, so a restarted replica never contradicts itself. One that loses its log counts as faulty.
package byzantine
