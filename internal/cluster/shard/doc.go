// Package shard divides a database among Raft groups.
//
// Every node has a Splitter, which divides its clients' windows by a Catalog. The leader of every shard
// has a Leader, whose participant only answers messages. On shard 0 it also has the coordinator, which
// sends them. None of these does I/O or reads a clock, and the simulation runs them unchanged.
//
// # Transactions
//
// The coordinator runs two-phase commit with presumed abort. It first locks the transaction's keys in its
// own memory, so attempts cannot deadlock. The other shards prepare their parts in parallel, which takes a
// round trip and a round. Shard 0 then executes the whole transaction with their outcomes, and logs the
// decision in the same record. The client is answered after that round. If it only prepares, the decision
// is an effect of that promise.
//
// Attempts on a key are pipelined: the coordinator unlocks the keys once it has sent the outcome, so the next
// prepare follows that on the same channel. If the outcome is lost or delayed, rule 7 refuses the prepare,
// and the attempt is repeated. Pipelining leaves a key no time for other requests, so a participant forbids
// it in its vote if one has recently waited. The keys then stay locked until the outcome is acknowledged.
//
// # Moves, flushes and backups
//
// Each runs under one version of the catalog, holds slots, and ends by publishing the next version, even
// if it fails. A shard that installs a version ends its hold, and rejects the messages of earlier ones. A new
// coordinator publishes a version first of all, which aborts whatever its predecessor had begun.
//
// A delayed flush only publishes its deadline in this way. Each shard then performs it by its own clock, and
// the coordinator removes the deadline when all have. A Merge joins their flushes into one event.
//
// # Recovery
//
// A recovered group serves nothing until a catalog lists it. A recovered shard 0 first adopts the newest
// catalog that it can find, and waits until every serving shard in that has answered or was given up.
//
// It may have lost decisions. If an attempt has several participants, each therefore logs the outcome before it
// settles, and keeps it until the coordinator knows that all have settled. The recovered shard 0 logs those commits
// as its own decisions before it publishes a catalog, and so before it presumes any abort. A promise whose outcome
// nobody knows is in doubt. It is reported and aborted, because a step on shard 0 may have failed.
//
// The survivor may also have a decision that it never replicated. Participants therefore log presumed aborts too, and
// the recovered shard 0 revokes such a decision. Shard 0 logs no aborts, so each coordinator first asks for them.
//
// # Rules
//
//  1. A shard executes a request only if it owns its slots and none is held, checked under the stripe
//     locks. A Splitter's catalog is a hint.
//  2. No vote, decision, presumed abort or catalog leaves a shard before its round completes. The exception is
//     a decision whose promises only read. They are needed only until shard 0 has executed the transaction,
//     and their commit changes no item, so it does no harm if the decision is lost.
//  3. A window is answered when all of its parts are. A request is reported as not executed only if it has
//     had no effect and will have none.
//  4. Each attempt has a new name, and commits only with every vote.
//  5. A participant never decides. It commits only the promise whose position a decision lists. It is told
//     to abort only if the attempt has ended, and neither a decision nor a client's promise lists that.
//  6. A decision is forgotten only after all acknowledgements.
//  7. A promise blocks reads and writes of all its keys until it is settled.
//  8. Slots are held only when no promise has a key in them, and until the next version.
//  9. A move commits only if one Leader of the source has copied and held, without a clock reset, and one
//     Leader of the target has imported every batch in order.
//  10. A shard imports only after it has removed all unowned items. Listings and backups skip those.
//  11. A decision's position exceeds every vote's, and participants pass it before they settle. A new owner
//     also adopts the source's next item ID and latest expiry.
//  12. A request with an ID goes through shard 0, which keeps all receipts.
//  13. A merged watch delivers a position only after every shard has committed it.
//  14. A move commits only if neither of its shards has performed the catalog's delayed flush.
//  15. An attempt commits only if all of its parts were decided before that flush, or all after it.
package shard
