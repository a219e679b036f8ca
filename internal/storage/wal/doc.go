// Package wal is the write-ahead log. A record is durable before anything that depends on it is
// acknowledged, and snapshots allow the log to be truncated. The contents of records and snapshots
// are opaque to this package.
//
// Applications do not need this package. They store data durably with package weensydb, by setting
// Config.Dir.
//
// # A record
//
//	Reserve  reserves space in existing segments and in memory, and claimed numbers;
//	         may fail or ask the caller to wait, and has then changed nothing
//	Append   copies the record to the current batch and returns its position;
//	         never blocks, never fails
//	writer   one goroutine; takes the batch, writes it, syncs it (group commit)
//	Stable   has then reached the position, and its waiters are woken
//	Read     retrieves a record of a stream, from memory or from disk
//
// # Terms
//
//	position  a record's log sequence number; starts after Options.Start and increases by one
//	batch     the records of one write and one sync
//	segment   a log file, created at its full size and filled with zeros
//	spare     a segment that has no batch yet
//	claim     a durable upper limit on the numbers that may have been assigned
//	control   the file that has the claims, and the end of the log after a clean stop
//	blank     all zeros
//	torn      partly written at a power failure
//	stream    the records of one writer among several, such as a Raft group
//	index     the number that a stream's writer gives a record; see Streams
//	locator   the location and checksum of a stream's record; in memory
//	snapshot  a file with the state that results from all records up to a position
//	block     a part of a snapshot, checksummed and compressed separately
//	meta      the caller's metadata in a snapshot, apart from its blocks
//	footer    the last block, which proves that the snapshot is complete
//	appendix  the last blocks of a snapshot, if Options.InAppendix selects any
//	cutoff    the start of the log; a snapshot covers everything before it
//	backup    a copy of a snapshot outside the directory, without the appendix
//
// # On disk
//
// All numbers are little-endian. All checksums are CRC-32C.
//
//	DIR/lock                  the ID of the process that has the log open; locked, as is DIR
//	DIR/control               two copies of one block
//	DIR/0000000000000001.log  segments, numbered without gaps
//	DIR/0000000000000002.log
//	DIR/0000000000000117.snap a snapshot, by its position; most often there is one
//	DIR/0000000000000117-1.snap  its successor at the same position, if it was open and could not be replaced
//	DIR/incident              the Log's state when another program changed its files; see incident.go
//	DIR/*.discarded           copies of invalid tails; never read
//	DIR/new.tmp               a file that is being created; removed by Open
//	DIR/snapshot.tmp          a snapshot that is being written; removed by Open, which refuses if there is nothing else
//
// A segment:
//
//	+---------+-------+-------+----- ... -+----------------------+
//	| header  | batch | batch | batch     | zeros                |
//	| 64      | each begins at a multiple of 8                   |
//	+---------+-------+-------+----- ... -+----------------------+
//
//	header:  0 magic "weensySG"    24 salt, random     48 zeros
//	         8 version, 4 bytes    32 its number       60 checksum of 0..59
//	        12 zeros, 4 bytes      40 its size
//	        16 identity of the log
//
// The header holds no first position, because segments are preallocated. That is in
// the first batch.
//
// A batch:
//
//	 0 salt of the segment           24 checksum of the header of the batch before
//	 8 position of the first record  28 flags: 1 = numbers were left out before it
//	16 number of records, 4 bytes    32 checksum of the payload
//	20 length of the payload, 4      36 checksum of 0..35
//	40 payload: consecutive records
//
// A record, with numbers as unsigned varints:
//
//	stream | index | kind, 1 byte | length | payload
//
// The control file is 8192 bytes, with a copy at 0 and one at 4096. One is
// written and synced, and then the other: one of them is always intact, and
// corruption of one of two equal copies is harmless.
//
//	 0 magic "weensyCT"       40 newest segment known    80 \  where a clean stop
//	 8 version, 4 bytes       48 positions claimed up to 88  > ended: segment,
//	12 flags: 1 = clean stop  56 IDs claimed up to       96 /  offset, checksum of
//	16 number of this write   64 next position \ after a       the last batch (4)
//	24 identity of the log    72 next ID       / clean
//	32 oldest segment                            stop
//
//	the cutoff, of which the oldest segment is a part:
//
//	100 checksum of the header of the last batch before that segment, 4 bytes
//	104 position of the last record before it
//	112 position of the newest snapshot     124 checksum of 0..123
//
//	flag 2: the writer keeps I11, which version 0.1.0 did not
//	the time of SaveTime: its upper 2 bytes at 14, after the flags, and 4 at 120
//
// A snapshot:
//
//	+---------+-------+-------+-- ... --+----------+--------+
//	| header  | block | block | block   | meta     | footer |
//	| 64      | consecutive             | a block  | 104    |
//	+---------+-------+-------+-- ... --+----------+--------+
//
//	header:  0 magic "weensySN"    16 identity of the log    32 time of the claims, or 0
//	         8 version, 4 bytes    24 salt, random           40 zeros
//	        12 zeros, 4 bytes                                60 checksum of 0..59
//
//	with an appendix:  12 the version that it would have without one
//	                   40 offset of the first block of the appendix
//	                   48 bytes of the earlier blocks before compression
//
// A block, whose payload is compressed with s2 if that makes it shorter:
//
//	 0 salt of the snapshot           24 length of the payload, 4
//	 8 its number, from 1             28 checksum of the payload
//	16 flags: 1 = compressed,         32 checksum of the header of the block before
//	   2 = the meta, 4 = the footer   36 checksum of 0..35
//	20 length before compression, 4   40 payload
//
// The footer's payload:
//
//	 0 position                       32 bytes of the blocks before compression
//	 8 positions claimed up to        40 offset of the footer's block
//	16 IDs claimed up to              48 offset of the meta's block
//	24 number of blocks before it     56 zeros
//
// The position and the claims are known only after the blocks have been written. So they
// are in the footer, which a reader of the file finds directly, and a reader of a stream
// reaches last.
//
// Magic, version and checksum of a header stay where they are in every version.
//
// The version is 1, except in the control file and the snapshots of a cluster member
// (Options.Member), where it is 2 with the same layout. A log has version 2 as soon as
// its control file or its newest snapshot has, so one rename converts it. The control file
// of another log has version 3 after Options.Extended, again with the same layout.
//
// Records that releases before 0.6.0 cannot read need a raised version (raise.go), also with the same layout.
// That is 4 for a snapshot that has one, or 5 if it is a member's. The control file of a log that is not a
// member's has version 4 before the first of them is written or restored, and keeps it.
//
// Version 6 is that of every snapshot with an appendix, and of such a control file after Raise(NotesVersion).
//
// # Corruption and torn tails
//
// Only one batch is in flight: batch n+1 is written after batch n has been synced, so any part of
// batch n+1 proves that n was complete. Consider the first invalid batch. If a valid batch follows
// it, or any data beyond its end or in a later segment, the disk has lost synced data. That is
// corruption, and Open fails. Otherwise the batch was either in flight at the crash, or synced and
// corrupted later; the two cases are indistinguishable. Open logs a warning, copies the tail to a
// file, overwrites it with zeros and syncs, so that no part of it can reappear. After a clean stop
// the control file records where the log ends, and any difference is corruption. So is a segment
// that is shorter than its header says, because it was synced at its full size before it was named.
//
// After an unclean stop, the last batch may have been read from the page cache without being on
// disk (the process was killed, but the machine kept running). After a failed sync, the kernel even
// considers those pages clean. So Open rewrites and syncs the batch before anything is appended. It
// always rewrites the control file.
//
// # Numbers
//
// Positions and item IDs are claimed in advance, in blocks, in the control file. A number is
// assigned only after its claim has been synced. An unclean stop may have lost records whose
// numbers clients have seen, so numbering resumes above the claim. After a clean stop it resumes
// exactly where it ended, because Open durably clears the clean flag before it assigns a number.
//
// # Snapshots
//
// A snapshot is installed in these steps, so that a crash between any two loses nothing:
//
//	1  snapshot.tmp is written, synced incrementally, and closed
//	2  the log is synced up to the snapshot's position, in every durability mode
//	3  snapshot.tmp is renamed, and the directory synced
//	4  the control file records the new cutoff
//	5  segments and snapshots before it are removed, and the directory synced
//
// Open starts from the newest snapshot, and replays the records after it. If that snapshot is newer
// than the one in the control file, the crash came between steps 3 and 4: the snapshot is complete
// because of step 1, and the log has the later records because of step 2. If the snapshot is
// corrupt, Open fails, because the records that an older one needs may have been removed. If the
// log ends before the snapshot's position, the disk has lost what step 2 synced, which is
// corruption too. Files before the cutoff are removed unread.
//
// An error in step 1 or in the rename fails only the snapshot, since nothing depends on it yet: it
// is removed, and the log continues. If the directory or the control file cannot be synced, the log
// fails, except that a directory with no space for its entries fails only the snapshot. Files that
// step 5 cannot remove are left for the next snapshot.
//
// The segment with the last batch is never removed, because it shows where the log ends. The cutoff
// stores the checksum to which the first batch after it refers.
//
// Options.Retain keeps the cutoff earlier than the snapshot, so that a Reader can find recent
// records. Open verifies those segments, but does not replay them; with Options.SkipRetained it reads
// only their first batch headers. If the disk is full, or a snapshot has not fitted, the next snapshot
// first removes them with steps 4 and 5.
//
// A restored backup gets a new identity, so that the segments of two logs cannot be confused. Its
// numbers start more than 2^40 above the claims in its footer, because the original server kept
// assigning numbers after the backup was taken. The gap grows with the age of the claims, so that a restore
// also passes the numbers of earlier restores (restoregap.go). That age counts from the time in the header,
// which only a restore from an archive sets, or else from the clock in the meta. Positions also start that far
// above those of a database that is created at the same time (start.go).
//
// # Streams
//
// Stream 0 belongs to the Table. It is not indexed and has no overhead: a Reader finds a position
// by scanning the batch headers of one segment. For the other streams the log keeps a locator of 24
// bytes in memory for each record in the segments, except truncated ones. When a segment is
// removed, its locators are too: the stream then starts later, or is empty.
//
// A stream can start at any index, and has no gaps. Appending at an existing index truncates the
// stream from that index on, and continues with the new record. The truncated bytes stay in the
// log, and Open, which replays the records in the same order, discards the same ones. Records that
// a crash loses count as never appended. A stream may thus end before an index that was appended,
// and if the lost record had truncated others, those reappear.
//
// Read looks in the batches in memory first, and then in the segment. There it reads one record and
// verifies it against the locator's checksum, because verifying the batch's would mean reading the
// whole batch for each record. Each read opens the segment anew, and ReadRange takes many records at once.
//
// # Alternatives
//
// Claims as log records would have to be synced even in durability modes that do not sync, and
// repeated in every segment once old ones are removed. An end marker in the log would be mistaken
// for the end again after a crash that lost the batches after it. Appending to a growing file makes
// every sync write the file's length too. A segment that was only fallocated has a similar cost,
// because its blocks are converted at their first write. Reading through the writer's open files
// would require reference counts, or never closing them.
//
// A position at the start of a snapshot would have to be written last, and a stream cannot seek.
// Falling back from a corrupt snapshot to the previous one would require keeping the segments since
// then.
//
// # Locks
//
// Log.mu guards the in-memory state, SnapshotWriter.mu the offset of its next block, and
// watchedDir.mu the list of watched files. None is held during a file system call, while waking a
// goroutine, or together with another; the build tag lockcheck checks that. A caller may hold its own
// locks when it calls Reserve, Append, ID, Release or Bounds, which never block. Read does block.
//
// # Invariants
//
//	I1  a batch is written only after the previous one has been synced
//	I2  positions increase by one, except that a flagged batch may skip some
//	I3  a position or ID is assigned only once, and only below a synced claim
//	I4  in mode Always, only synced records are stable
//	I5  a segment is used only after it and its directory entry have been synced
//	I6  a record for which space was reserved always fits
//	I7  before anything is appended, the last batch is followed only by synced zeros
//	I8  the indexes of a stream other than 0 have no gaps
//	I9  Read returns an error, or exactly the last record that was appended at an
//	    index and not truncated before the call
//	I10 a snapshot is renamed only after it and the log up to its position were synced;
//	    the records that it covers are removed only after its name and the cutoff were
//	I11 a batch is written only to a segment that the synced control file lists, so
//	    a missing newest segment is detected
//
// # Reading the package
//
// log.go is the API. reserve.go, writer.go, gather.go, allocate.go and claim.go are the write path,
// and stream.go, reader.go and recent.go the read path. segment.go, batch.go, record.go and
// control.go define the formats. open.go, recover.go, tail.go and rewrite.go are recovery, and
// inspect.go its read-only variant, through readonly.go. fs.go is the file system interface. For
// snapshots, snapshot.go and snapshot_block.go define the format, snapshot_write.go and
// snapshot_keep.go create them and truncate the log, snapshot_read.go and snapshot_inspect.go read
// them, and snapshot_restore.go creates a log from one. snapshot_stream.go writes and reads
// snapshots that are not files. lock.go excludes other processes, monitor.go and watched.go detect
// their changes to the files, and space.go handles full copy-on-write disks. shrink.go replaces an
// oversized spare, and remove.go paces the removal of old files. member.go has what only the log of a cluster member needs.
package wal
