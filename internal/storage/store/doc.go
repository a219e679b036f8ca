// Package store implements the [Table], the database's in-memory state. It is safe for concurrent
// use, and uses no sockets, files or clocks: the caller passes in the time, in Unix milliseconds.
//
// Applications do not need this package. They embed a database with package weensydb, or connect to
// one with package client.
//
// # A request
//
// A request passes through four steps, all under the locks of its keys' stripes:
//
//	decide   compute the result and the effects from (state, request, now) alone
//	admit    allocate the memory; may fail, and nothing has changed yet
//	append   pass the effects to the write-ahead log, which assigns their position
//	apply    apply the effects; cannot fail
//
// An effect other than a Retime carries every field of the resulting item. No decision depends on randomness, map
// order, memory pressure or access times, so a log of requests can be decided again elsewhere with
// the same outcome. A request that finds no memory releases its lock, frees some, and is decided
// again.
//
// # Terms
//
//	page      8 KiB of memory that the garbage collector does not scan
//	arena     the allocator of pages, up to a limit
//	stripe    a partition of the keys, with its own lock, index and memory
//	chain     a list of pages in which items of a stripe are stored consecutively
//	index     maps a key to the location of its item in a chain
//	tag       24 bits of a key's hash; other bits select the stripe
//	bucket    the tags of a stripe that share their first 4 bits: the unit of
//	          scanning and sweeping, so that no lock is held for long
//	position  the sequence number of a change in the write-ahead log
//	floor     the position of the newest flush: older items are dead
//	dead      flushed, expired or replaced, and treated as absent
//
// # In memory
//
//	            stripe 57                               pages of a chain
//	 index: sorted by tag, with gaps         tail                            head
//	+----+----+----+----+----+----+        +--------------+ next +--------------+
//	|    | 03 | 07 |    | 0b | 0b |        | hdr          |----->| hdr          |
//	+----+-|--+-|--+----+-|--+-|--+        | item item x  |<-----| ..value item |
//	       |    |         |    |           | x item val...| prev | item -->     |
//	       |    +---------|----|---------> +--------------+      +--------------+
//	       +--------------+----+-------------------------------------> x: dead
//
// An item is added at the head of a chain of its stripe: 18 bytes, its optional
// fields, the key, the value. The value may continue in the next page, so values of
// any size fit without a gap and without size classes. (The index entry is 8
// bytes: tag, page, offset.) An item whose new state has the same size is
// overwritten; otherwise the new one is appended and the old one is dead. A page
// with no live items returns to the arena immediately. A sparsely used page is
// compacted (compact.go) when memory runs out, or by Sweep.
//
// # Alternatives
//
// A Go map costs about 200 bytes per item, doubles its table in one step, and makes the garbage
// collector visit every item in every cycle. Size classes, like memcached's slabs, strand free
// memory in the wrong class. One chain for all stripes would need a lock order between the chain and
// the stripes on every write and every move. Mapping pages so that values are contiguous would
// simplify reads, but works only on systems that can map memory twice.
//
// # Locks
//
// Locks are taken in this order, each once: the snapshot lock; the lock of Apply; one bucket of sessions; that of
// quotas; stripes in ascending order; the lock of locks, mailboxes and prepared transactions; the append lock; the
// arena's grow lock; the arena's own lock. No blocking call is made with a stripe locked. rank.go
// defines the ranks, and the build tag lockcheck checks them.
//
// # Invariants
//
//	I1  an item's ID is not 0, was assigned by one insertion, and is never reused
//	I2  a stripe's newest position is at least that of each of its items
//	I3  the pages that the arena has allocated are those that the stripes hold, and
//	    those that they have released while still pinned
//	I4  an effect is applied only if it was decided under the floor that is current
//	    when it is appended
//	I5  the entries of an index are sorted by tag; none is before its home slot, and
//	    there is no gap between an entry and its home slot
//	I6  a page counts the bytes of its indexed items; that count is not 0 unless the
//	    page is the head of its chain
//	I7  a page other than the head of its chain, with at least an eighth dead, is
//	    in the list of its level, and no other page is in a list
//	I8  no item expires before the time that its stripe's schedule has for its chunk,
//	    unless the floor has risen since the schedule last saw it
//	I9  each quota's account counts what has its prefix, as quotaManager states
//
// # Reading the package
//
// A Table composes its stripes with four parts, each of which owns its fields and states its invariants: the
// clock (clock.go), the evictor (evictor.go), the quotaManager (quota.go) and the lockManager (lock_manager.go).
//
// request.go and effect.go define the input and output, and decide.go the semantics of each
// operation. execute.go has the four steps, transaction.go their form for transactions, and
// prepare.go and settle.go for prepared ones. index.go, item.go, pages.go and stripe_memory.go are the
// memory layout. room.go finds memory for a request, by compaction (compact.go), by reclaiming dead items (reclaim.go,
// sweep.go) or by eviction (evict.go, evict_run.go). schedule.go tells Sweep where to look, and
// prefetch.go warms the CPU cache for lookups. pin.go lets values be sent without a copy,
// snapshot.go takes consistent snapshots, follow.go and undo.go support replication, and observe.go watches.
// shard.go makes a Table one part of a sharded database. ssd.go moves values of a cache to an SSD,
// and cache_save.go and cache_load.go keep a cache across a restart. retime.go
// logs touches without their values, and once.go executes stamped writes exactly once.
package store
