package storage

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/base/lockcheck"
	"weensydb/internal/cluster/group"
	"weensydb/internal/engine"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// Options configure a Storage.
type Options struct {
	Dir         string
	FS          wal.FS // instead of Dir, for tests
	Memory      int64  // the node's memory limit; it sizes segments and the cache of entries
	MaxItemSize int64  // Open refuses one that differs from the Identity's, unless it is 0
	Logger      *slog.Logger

	Progress func(done, total int64)             // of Open, Init and Recover; may be nil
	OnSync   func(bytes int, took time.Duration) // see wal.Options; may be nil

	// Confirm is shown the other members before Recover changes anything. An error ends it. May be nil.
	Confirm func(others []group.Member) error

	AfterToken uint64 // for Recover; see wal.RestoreOptions
	Restoring  bool   // for Replace: the living shards have not seen the end of a restore; see group.Identity

	// Synced is told that all Writes up to a number are durable. It is called from any goroutine,
	// possibly within Save, with rising numbers and no lock held. The next fsync waits for it.
	Synced func(number uint64)

	// LogLimit, if set, is the size of the log in bytes above which a snapshot is due. The first segment
	// and the retained entries shrink with it, so that a short simulation reaches each limit.
	LogLimit int64

	RetainLog int64 // bytes of log that stay available to ReadRetained; 0: none beyond the entries of Raft

	Hold *engine.ArchiverHold // adds to RetainLog, and is loaded by Open; may be nil

	sizes *sizes // tests: instead of those derived from Memory

	Version int // of the cluster that Init creates; 0: the newest. For a new shard, see shardVersion.

	Eviction    store.Eviction // of the cluster that Init creates, or of a new shard
	MemoryLimit int64          // of a new shard; see group.Membership
}

// sizes are the limits of a Storage, in bytes.
type sizes struct {
	firstSegment, segment int64
	unsynced              int64 // records that wait for a sync
	recent                int64 // entries that stay in memory
	tail                  int64 // entries that stay in the log after a snapshot
	catchUp               int64 // the same, if a follower needs them

	entries int64 // the number of entries that make a snapshot overdue
}

// completeFor checks o against the identity of its directory, and fills in the defaults.
func (o *Options) completeFor(id group.Identity) error {
	if err := checkIdentity(id); err != nil {
		return err
	}
	if o.MaxItemSize = cmp.Or(o.MaxItemSize, id.MaxItemSize); o.MaxItemSize != id.MaxItemSize {
		return fmt.Errorf("max item size %d differs from the cluster's, which is %d", o.MaxItemSize, id.MaxItemSize)
	}
	o.Memory = cmp.Or(o.Memory, 64<<20)
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Synced == nil {
		o.Synced = func(uint64) {}
	}
	if o.sizes == nil {
		segment := min(o.Memory/8, 64<<20)
		o.sizes = &sizes{
			firstSegment: 4 << 20,
			segment:      max(segment-segment%wal.SectorSize, wal.LeastSegmentSize(maxRecordHeader+group.MaxEntry(o.MaxItemSize))),
			unsynced:     min(max(o.Memory/16, 4<<20), 16<<20),
			recent:       min(max(o.Memory/32, 2<<20), 8<<20),
			tail:         engine.RetainedLog(o.Memory),
			catchUp:      catchUpMemories * o.Memory,
			entries:      max(o.Memory/memoryPerEntry, leastEntries),
		}
		if o.LogLimit > 0 {
			o.sizes.firstSegment = o.LogLimit
			o.sizes.recent = o.LogLimit / 16
			o.sizes.tail = o.LogLimit / 4
		}
	}
	return nil
}

// directory returns the member's directory, which it creates if necessary.
func (o *Options) directory() (wal.FS, error) {
	if o.FS != nil {
		return o.FS, nil
	}
	return wal.Dir(o.Dir)
}

// logOptions uses mode None, in which the log never waits for more records: it syncs when
// WhenSynced asks for it, so all records of a Write share one batch.
func (o *Options) logOptions() wal.Options {
	return wal.Options{
		Dir: o.Dir, FS: o.FS, Member: true, Mode: wal.None,
		MinSegmentSize: o.sizes.firstSegment, SegmentSize: o.sizes.segment, MaxUnsynced: o.sizes.unsynced,
		Retain: o.RetainLog, SkipRetained: true, InAppendix: store.BeginsWithNote,
		Logger: o.Logger, Progress: o.Progress, OnSync: o.OnSync,
	}
}

// Errors of Open. Neither changes or creates anything.
var (
	ErrEmpty      = errors.New("the directory is not a member of a cluster")
	ErrSingleNode = errors.New("the directory belongs to a single node")
)

// ErrMember is the error of Create and Init for the directory of a member.
var ErrMember = errors.New("the directory is already a member of a cluster")

// Storage is the durable state of a replica. It implements raft.Storage, and is safe for
// concurrent use.
type Storage struct {
	held *heldLog

	options   Options
	dir       wal.FS
	identity  group.Identity
	placement Placement
	log       *wal.Log

	wake     chan struct{} // holds one token, for drain
	stop     chan struct{} // closed by Close
	failed   chan struct{} // closed by fail
	running  sync.WaitGroup
	onSynced func() // s.synced, allocated once

	// writing is set while there is a Writer or a Received, until its effect is complete. So
	// compactions and installations never overlap.
	writing atomic.Bool

	mu     lockcheck.Mutex // guards the rest; taken before the locks of log
	err    error
	closed bool

	bookmarks []bookmark // of ReadRetained, oldest first

	// The state as of the last Save.
	outline  outline
	recent   recent
	state    group.HardState
	newest   group.Checkpoint
	stream   uint64
	received *Received // until a Save takes it

	compaction *meta // of the snapshot that Publish is committing, until the state above reflects it

	backlog  []write
	position uint64 // of the last record appended
	payload  record // being appended; a field, so that it is not allocated each time

	syncing           []uint64 // for each sync that was requested, the last Write that it completes
	durable, reported uint64   // numbers of Writes
	reporting         bool     // a goroutine is calling Options.Synced
}

// Identity returns the member that the directory belongs to.
func (s *Storage) Identity() group.Identity { return s.identity }

// Full reports whether the disk is short of space. It does not block, and is cheap. When it
// becomes true, there is normally still room for small entries.
func (s *Storage) Full() bool { return s.log.Full() }

// Failed returns a channel that is closed when the disk has failed, or an entry is corrupt.
func (s *Storage) Failed() <-chan struct{} { return s.failed }

// Err returns why the Storage has failed, or nil.
func (s *Storage) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// MarkDamaged makes Open refuse the directory from now on.
func (s *Storage) MarkDamaged(cause error) { s.log.MarkDamaged(cause) }

// fail makes err final, unless there is an earlier one.
func (s *Storage) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failLocked(err)
}

func (s *Storage) failLocked(err error) {
	if s.err == nil {
		s.err = err
		close(s.failed)
	}
}

// Close makes the Writes durable, as far as the disk has space, and releases the directory.
// Writers and Received snapshots that no Save has taken must have ended.
func (s *Storage) Close() error {
	s.mu.Lock()
	again := s.closed
	s.closed = true
	s.mu.Unlock()
	if again {
		return wal.ErrClosed
	}
	close(s.stop)
	s.running.Wait()
	s.mu.Lock()
	left := s.backlog
	s.backlog = nil
	s.mu.Unlock()
	for _, w := range left {
		if w.install != nil {
			w.install.writer.Abort()
		}
	}
	err := s.log.Close()
	if errors.Is(s.Err(), errAbandoned) {
		return err
	}
	return cmp.Or(s.Err(), err)
}
