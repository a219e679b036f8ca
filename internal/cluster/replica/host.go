package replica

import (
	"errors"
	"log/slog"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/backend/health"
	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/store"
)

// Config configures a Replica. Every field but Copied, LeaseClock, WallClock, Notes, CutOff and Traffic must be set.
type Config struct {
	ID         uint64
	Memory     int64 // the node's memory limit, in bytes
	MaxVersion int   // the newest format that it supports

	Protection health.Protection // how the node checks its clients

	// Copied says that the Storage may be an old copy; see rule 24.
	Copied bool

	// Timeout is the shortest election timeout. Heartbeats are sent ten times as often.
	Timeout time.Duration

	// Lease is the length of a promise, which is the same on all nodes. With a LeaseClock, the node serves
	// reads under a lease while it leads. That clock is positive, and includes the time of a suspension.
	Lease      time.Duration
	LeaseClock func() time.Duration

	// WallClock is the time by which items expire. It is needed only after an ErrOverflow.
	WallClock func() time.Time

	Now     func() time.Duration // a monotonic clock
	Seed    uint64               // of the election timeouts
	Storage Storage
	Host    Host
	Logger  *slog.Logger

	// Wake asks for a call of Advance. It is called from any goroutine, possibly under the
	// Table's locks, and must not block.
	Wake func()

	// Notes, which may be nil, appends to the entry of a sealed round. Optional notes may take room bytes.
	Notes func(entry []byte, round uint64, room int) []byte

	// CutOff returns group.Vitals.CutOff for a term. Traffic returns the bytes that the node has exchanged
	// with other nodes so far, besides Raft's messages. Both may be nil.
	CutOff  func(term uint64) bool
	Traffic func() int64
}

// Storage is the durable state of a Replica. Package storage documents the methods. The owner
// reports with Replica.Synced when a Write is durable.
type Storage interface {
	raft.Storage
	Newest() group.Checkpoint
	MembershipChanges() ([]*pb.Entry, error)
	Save(group.Write)
	Full() bool
	Overdue() bool
}

// A Host does for a Replica whatever blocks or leaves the process. Its methods neither block nor
// call the Replica; results are reported later, as events.
type Host interface {
	// Send sends a message, which may be lost.
	Send(m *pb.Message)

	// SendSnapshot sends the newest durable snapshot, with its own checkpoint in place of that
	// in m. The receiver calls ReceiveSnapshot, and the sender then SnapshotSent.
	SendSnapshot(m *pb.Message)

	// Run starts a Job, and Finished reports its end. There is one at a time.
	Run(Job)

	// Deposed reports that no round will complete any more, and that sessions must be aborted.
	// It may interrupt a Resign. No new term begins before a Resign or Abort has finished.
	Deposed()

	// Capture starts to write a snapshot of the Table, and Captured reports its end. No Load
	// runs meanwhile. CancelCapture says that the result is not needed.
	Capture()
	CancelCapture()

	// One of these follows a successful Capture. Published reports the end of Publish. followers has the
	// index after which each follower continues, so that the log can be kept for it.
	Publish(c group.Checkpoint, followers []uint64)
	Discard()
}

// JobKind says what a Job does with the Table.
type JobKind int

// The kinds of jobs.
const (
	// Load frees the Table, and loads a new one from the newest durable snapshot. Its log is
	// Replica.Rounds. The Result has the Table and the snapshot's Checkpoint.Start.
	Load JobKind = iota + 1

	// Apply calls Job.Apply.
	Apply

	// Lead calls Table.Restart with Cursor.Position, and starts to serve clients.
	Lead

	// Resign stops admitting requests, and lets those in progress finish. Rounds continue.
	// It ends when nothing uses the Table any more.
	Resign

	// Abort is Resign after Deposed: the outcome of requests in progress is unknown.
	Abort

	// LoadCurrent is Load and Apply up to Job.Last, with memory only for the data that is left then.
	// Its Result is empty if a snapshot has replaced the entries.
	LoadCurrent

	// Measure is LoadCurrent for entries that may be uncommitted, and at the node's own time. Its Result is
	// empty, or an ErrOverflow.
	Measure

	// Undo calls store.Table.Undo, possibly during a cancelled Capture. After an error, a Load follows.
	Undo
)

// A Job is work on the Table that must not hold up Raft.
type Job struct {
	Kind   JobKind
	Cursor group.Cursor // of the Table
	Last   uint64       // the last committed entry, or for Measure the last in the log
}

// A Result ends a Job. An error stops the Replica, except that of an Undo; for ErrOverflow, see overflow.
type Result struct {
	Table  *store.Table // of Load
	Cursor group.Cursor // of Load and Apply
	Err    error
}

// applyBytes bounds the entries of one Apply.
const applyBytes = 4 << 20

// Apply applies some of the committed entries to t. It may run beside calls of the Replica.
func (j Job) Apply(s raft.Storage, t *store.Table) Result {
	result := Result{Cursor: j.Cursor}
	entries, err := s.Entries(j.Cursor.Index+1, j.Last+1, applyBytes)
	if !errors.Is(err, raft.ErrCompacted) { // a Load follows
		result.Err = err
	}
	for i := 0; i < len(entries) && result.Err == nil; i++ {
		result.Err = result.Cursor.Apply(t, entries[i])
	}
	return result
}
