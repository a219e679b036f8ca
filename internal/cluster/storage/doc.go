// Package storage keeps the Raft log and the snapshots of one replica in a wal.Log.
//
// # On-disk format
//
// The files are those of package wal, with format version 2 in the control file and in
// snapshots. The positions of that log are local: they are unrelated to Raft indexes and to the
// positions of the group.
//
// Every member has a snapshot. Its blocks are those of a single node, and its meta is JSON:
//
//	identity    the group.Identity of the directory
//	state       term, vote and commit index, which apply if no record follows the snapshot
//	stream      the number of the stream that holds the entries, from 1
//	base        index and term of the entry before the first one in the log
//	checkpoint  the group.Checkpoint of the blocks; its index is 0 until a new member has
//	            received a snapshot
//
// The snapshot's position is that of the record of base. The records after it are the log, so
// the entries from base to the checkpoint remain available for followers. There are two kinds
// of record, whose fields are unsigned varints:
//
//	kind 2, stream 0                   term | vote | commit
//	kind 3, the stream, entry's index  term | vote | commit | entry's term | type | data
//
// The last record has the current term and vote. The commit index of a record is at most the
// last index that the log has with that record, so any prefix of the records is consistent. An
// entry at an index that the log already has replaces the entries from there on.
//
// Three side files, each a line of JSON and a line with its CRC-32, are replaced by renaming. Version
// 0.2.0 ignores them:
//
//	founding  a founding.Record, from the first start with --join until the node is a member
//	address   a Placement, which is newer than the identity in the snapshot after a move
//	birth     a Mark, and the birth time of this file itself, which a copy of the directory cannot keep
//
// # Atomic changes
//
// Compaction, the installation of a received snapshot, Create, Found, Init and Recover each take
// effect when one snapshot is renamed into place. A crash leaves the state before or after that. Except
// for compaction, the snapshot covers all records and names a new stream. A directory of version
// 2 without a snapshot or records is left by an interrupted Create or Init, and counts as empty.
//
// A received snapshot is written and synced before Save installs it, except for its meta and footer.
// If the disk has no space for those, the installation and all later Writes wait. If it fails to sync
// them, the Storage fails.
//
// # Concurrency
//
// Save appends to the wal.Log directly and requests one sync. A Write that finds no room, or
// that installs a snapshot, joins a backlog, as do all Writes after it. One goroutine drains the
// backlog. Storage.mu is never held during I/O or a callback.
package storage
