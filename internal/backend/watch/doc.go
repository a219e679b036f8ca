// Package watch delivers committed changes to watchers, in the order of their positions.
//
// There is no history in memory. Recent changes of watched keys pass through queues, and everything
// older is read from the log on disk. Without watchers, a write pays one atomic load.
//
// # Live changes
//
// The Table reports each appended record to the Hub, under its append lock. The Hub looks the keys up
// in a hash filter and then in an immutable radix tree, so a write to other keys takes no lock and
// allocates nothing. A selected change is copied once and appended to the queue of its key or prefix.
// All watchers of that key or prefix share the queue, each with a cursor, and an event is released when
// the last cursor has passed it. Expiry, locks, mailboxes, and prepared transactions before their
// commit cause no events. Nor do the records that move items between shards, which begin with store.Silent.
// A kind of effect that KindOf does not handle ends every watch with ErrCompacted.
//
// One goroutine waits until the queued events are durable, in every durability mode, and wakes their
// watchers. It wakes all watchers for a progress event every five seconds, and sooner if the log
// grows fast: a quiet watcher must not fall behind a compaction. One barrier serves all of
// them. In a cluster that barrier also proves leadership. It does not identify its term, so a
// Hub lives for one term only.
//
// After waking 25 or more watchers per CPU, the goroutine rests for 1 to 5 ms, so that they receive the
// next events in one batch. An event that follows a quiet period is not delayed.
//
// # Memory
//
// A queue holds 4 MiB, or one larger event. All queues together borrow at most a quarter of the
// connection buffers. At either limit the writer drops the oldest event and detaches the cursors that
// point to it. It never waits, and the watchers that are furthest behind are dropped first.
//
// A detached watcher continues from the log. It gets ErrSlow instead if its consumer has just taken
// more than a second for one event, or if it is dropped again 30 seconds later without having caught
// up in between.
//
// An event of more than 4 KiB leaves the Hub as a Stub, so it takes no memory while it passes through
// channels and merges, or waits for a stalled client. The front end that is about to send it gets the
// memory first, and then loads it into a Cache, where all watchers of the node share it. The Hub offers
// its own copy to its Cache, so the log is read again only for a consumer that comes late.
//
// # Resuming
//
// A watcher first attaches its cursor, and then takes the current position. It reads the log up to
// that position and skips the queued events up to it, so there is neither a gap nor a duplicate.
//
// The log is read in pages of 256 KiB of events, by at most two watchers at a time. A page waits in
// a private queue under the limits above, so a blocked consumer holds no file and no reader's turn.
// Each record names its predecessor. That reveals a position that is older than the log or lies in a
// gap of the numbering, and a compaction during the read.
//
// The commit of a prepared transaction is logged by name only. Its effects come from the prepare
// record, for which the reader searches backwards if necessary. If that record is gone, the watch ends
// with ErrCompacted, because the commit may have changed watched keys.
//
// A short touch is logged without its value, which the watcher takes from the present item; see touch.go.
//
// # Records
//
// Hub.ReadLog returns the records themselves, a page at a time. It uses no queue and no observer.
//
// # Locks
//
// Hub.mu is taken after the Table's locks. While it is held, the Hub calls only the Budget and
// Table.Observe, which take no lock. Hub.copying is taken before them. The Hub does not use the
// Table's Arena after Stop, so a watch may outlive it.
package watch
