// Package storage is the group of data structures that hold the data, in memory and on disk.
//
//	store       the Table: items, expiry, eviction, quotas and transactions
//	arena       the pages of a Table, and the memory limit
//	keyset      the sorted keys of a Table's ordered index
//	lock        the state machine of locks and mailboxes, which is part of a Table
//	wal         the write-ahead log and snapshots
//	ssd         the files to which a cache moves large values
//	recordkind  the kinds of effects in a log record
//	gather      the timing of group commit
//	quota       the definition of quotas
//	undolog     what a leader needs to undo uncommitted changes
//
// Only wal and ssd do I/O. The others have no clock and no source of randomness that affects a result, so replaying a log
// always gives the same state. Package engine joins them. The group may import only base.
package storage
