// Package memberlog gives the storage of a cluster member the part of package stable that is not
// public. Package stable sets the functions during its initialization.
package memberlog

import "io"

// A Producer is the argument of stable.Log.StreamBackup.
type Producer = func(block func(raw []byte) error) (position, ids uint64, meta []byte, err error)

// StreamBackup is stable.Log.StreamBackup for a backup with the given identity.
var StreamBackup func(l Log, identity uint64, to io.Writer, produce Producer) error

// A SnapshotWriter is a *stable.SnapshotWriter.
type SnapshotWriter interface {
	Commit(position uint64, meta []byte) error
	Abort()
}

// PrepareCommit is for a snapshot that cannot be taken again. It syncs the blocks, which must be
// complete. If it succeeds, Commit waits on a full disk until there is space or stop is closed. A
// failed sync still fails Commit.
var PrepareCommit func(w SnapshotWriter, stop <-chan struct{}) error

// A Log is a *stable.Log.
type Log interface{ Identity() uint64 }

// SegmentStarts returns the position at which each segment begins, in order. There is at least one. A
// stable.Reader finds these without a scan.
var SegmentStarts func(l Log) []uint64
