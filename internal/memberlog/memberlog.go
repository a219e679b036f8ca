// Package memberlog gives the storage of a cluster member the part of package stable that is not
// public. Package stable sets the function during its initialization.
package memberlog

// A SnapshotWriter is a *stable.SnapshotWriter.
type SnapshotWriter interface {
	Commit(position uint64, meta []byte) error
	Abort()
}

// PrepareCommit is for a snapshot that cannot be taken again. It syncs the blocks, which must be
// complete. If it succeeds, Commit waits on a full disk until there is space or stop is closed. A
// failed sync still fails Commit.
var PrepareCommit func(w SnapshotWriter, stop <-chan struct{}) error
