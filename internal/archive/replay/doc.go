// Package replay restores a database from an archive or a data directory, verifies archives, and lists their changes.
//
// A restore reads the headers (outline.go), finds the target among them (plan.go), loads a base, applies the
// later records (state.go) as far as the target includes them (cut.go), and writes an ordinary backup
// (output.go). It writes nothing before all objects that it needs have been verified. Items pass through a
// spool, so the time is linear and the memory is bounded. If a base cannot be read, or lacks what a record refers
// to, the restore begins again with an older one. The latest state is the last position in the archive.
//
// # Records
//
// Records are applied in the order of their positions. Those of moves are not needed: a key's records are in
// that order on whichever shards they were logged. A store.Retime can extend any item, so expired items are dropped only
// at the end.
//
// All parts of a transaction across shards are applied at its decision on shard 0, from their promises. Any
// position therefore has whole transactions.
//
// A message is known by its number, because one record can send several. It keeps its delay, but not its lease,
// its delivery count or its place in the queue (messages.go).
//
// Shard 0's immediate flush empties all slots, and a delayed flush those of its own shard. Either removes what
// was prepared before it. A clock reset removes the items of its shard that had expired by the former time.
// It spares the items of a promise that the shard commits later, even if the decision came first.
//
// # Times
//
// A writer reads the Table's clock before it appends its record, so the times in a log are not quite in order.
// That clock itself goes back only with a logged reset. A record that follows a later one was therefore appended,
// and acknowledged, after that later time. So each shard stops at its first record after the target time,
// which leaves a prefix of its log.
//
// If clocks differ, a shard also stops at a record that was caused by an omitted one:
//
//   - a decision, without one of its promises
//   - the commit of a promise, without its decision
//   - a catalog of shard 0, without a hold for the move or flush that it completes
//   - a catalog of another shard, without that of shard 0
//
// A time is ambiguous, and the restore fails with positions to choose from, in these cases:
//
//   - A clock was set back across it. A clock that had jumped over it into the future does not count, unless it
//     has written records since the base.
//   - Two runs cover it, or a later period has earlier times.
//   - An omitted record is more than two seconds older than it.
//   - A record is omitted that the slowest clock places more than a minute before it.
//
// A time is restored with a warning if the headers suggest that a clock was wrong then (jumps.go).
//
// The time of a position is the highest of the shards' clocks there. An item has expired at that position by the
// clock of its own shard, so that one wrong clock does not remove the items of the others.
//
// # Numbers
//
// The backup claims the highest position of any database in the archive, also for item IDs. Loading it adds 2^40,
// so tokens and IDs exceed those of the original, and those of earlier restores that were archived too. To pass
// the others, that gap grows with the age of the claim. The age is the same for every target: it counts from the
// start of the day (UTC) on which the history with the highest position ends.
package replay
