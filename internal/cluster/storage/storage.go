// Package storage keeps the Raft log and the snapshots of one replica in a stable.Log.
package storage

import (
	"errors"
	"io"
	"log/slog"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
	"weensydb/stable"
)

// Options configure a Storage.
type Options struct {
	Dir         string
	FS          stable.FS // instead of Dir, for tests
	Memory      int64     // the node's memory limit; it sizes segments and the cache of entries
	MaxItemSize int64     // Open refuses one that differs from the Identity's
	Logger      *slog.Logger

	Progress func(done, total int64)             // of Open, Init and Recover; may be nil
	OnSync   func(bytes int, took time.Duration) // see stable.Options; may be nil

	// Synced is told that all Writes up to a number are durable. It is called from any goroutine,
	// possibly within Save, with rising numbers and no lock held. It must not block.
	Synced func(number uint64)
}

// Errors of Open. Neither changes or creates anything.
var (
	ErrEmpty      = errors.New("the directory is not a member of a cluster")
	ErrSingleNode = errors.New("the directory belongs to a single node")
)

// Storage is the durable state of a replica. It implements raft.Storage, and is safe for
// concurrent use.
type Storage struct{}

// Open opens the directory of a member. It reads the log, but not the blocks of the snapshot.
func Open(o Options) (*Storage, error) { panic("todo") }

// Create makes an empty directory that of a new member, which has no snapshot or entries.
func Create(o Options, id group.Identity) (*Storage, error) { panic("todo") }

// Init turns an empty directory, or that of a stopped single node, into a cluster of one voter.
func Init(o Options, address string) (group.Identity, error) { panic("todo") }

// Recovered describes the result of Recover.
type Recovered struct {
	Identity group.Identity // the new one
	Before   group.Identity
	Last     group.Cursor // the end of the old log
}

// Recover makes a new cluster of one voter from the whole log of a stopped member. An empty
// address keeps the old one, and a MaxItemSize of 0 the old limit.
func Recover(o Options, address string) (Recovered, error) { panic("todo") }

// Identity returns the member that the directory belongs to.
func (s *Storage) Identity() group.Identity { panic("todo") }

// InitialState returns the state of the last Save, with a commit index between the snapshot's
// and the last index, and the configuration of Newest.
func (s *Storage) InitialState() (*pb.HardState, *pb.ConfState, error) { panic("todo") }

// Entries implements raft.Storage.
func (s *Storage) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) { panic("todo") }

// Term implements raft.Storage.
func (s *Storage) Term(i uint64) (uint64, error) { panic("todo") }

// FirstIndex implements raft.Storage.
func (s *Storage) FirstIndex() (uint64, error) { panic("todo") }

// LastIndex implements raft.Storage.
func (s *Storage) LastIndex() (uint64, error) { panic("todo") }

// Snapshot implements raft.Storage, with Newest.
func (s *Storage) Snapshot() (*pb.Snapshot, error) { panic("todo") }

// Newest returns the checkpoint of the newest snapshot, which is zero if there is none. A
// snapshot that Save installs counts at once.
func (s *Storage) Newest() group.Checkpoint { panic("todo") }

// Save makes w visible at once and durable later. It never blocks: on a full disk, w waits in
// memory. It is called from one goroutine.
func (s *Storage) Save(w group.Write) { panic("todo") }

// Full reports whether the disk is short of space. It does not block, and is cheap.
func (s *Storage) Full() bool { panic("todo") }

// Overdue reports whether a snapshot should be taken, because the log has outgrown the last
// one, or because a snapshot would free space on a full disk.
func (s *Storage) Overdue() bool { panic("todo") }

// SinceSnapshot returns the bytes of log after the newest snapshot, and that snapshot's size.
func (s *Storage) SinceSnapshot() (log, snapshot int64) { panic("todo") }

// Failed returns a channel that is closed when the disk has failed, or an entry is corrupt.
func (s *Storage) Failed() <-chan struct{} { panic("todo") }

// Err returns why the Storage has failed, or nil.
func (s *Storage) Err() error { panic("todo") }

// Close makes the Writes durable, as far as the disk has space, and releases the directory.
// Writers and Received snapshots that no Save has taken must have ended.
func (s *Storage) Close() error { panic("todo") }

// OpenSnapshot opens the newest durable snapshot, or returns stable.ErrNoSnapshot. Its bytes
// are what Receive takes.
func (s *Storage) OpenSnapshot() (*stable.Snapshot, group.Checkpoint, error) { panic("todo") }

// A Writer writes a snapshot of the local Table. Its use ends with Publish or Abort.
type Writer struct{}

// CreateSnapshot returns stable.ErrSnapshot while there is another Writer, or a Received.
func (s *Storage) CreateSnapshot() (*Writer, error) { panic("todo") }

// Block writes a block. It may be called from several goroutines.
func (w *Writer) Block(raw []byte) error { panic("todo") }

// Publish makes the snapshot durable and drops the log before it, except for a bounded tail. The
// entry of c is committed and durable, and not before that of Newest.
func (w *Writer) Publish(c group.Checkpoint) error { panic("todo") }

// Abort discards the snapshot.
func (w *Writer) Abort() { panic("todo") }

// Received is a verified snapshot from another node. Its use ends with Discard, or with a Save
// whose Install is its Checkpoint.
type Received struct{ Checkpoint group.Checkpoint }

// Receive reads and verifies a snapshot. It returns stable.ErrSnapshot as CreateSnapshot does.
func (s *Storage) Receive(source io.Reader) (*Received, error) { panic("todo") }

// Discard removes the snapshot.
func (r *Received) Discard() { panic("todo") }

// A Backup is the newest snapshot in the format of a single node, for "weensydb restore".
type Backup struct {
	io.ReadCloser
	Position uint64
	Size     int64
}

// OpenBackup opens the newest durable snapshot as a Backup.
func (s *Storage) OpenBackup() (*Backup, error) { panic("todo") }
