// Package stablehook gives the engine, the restore commands and the storage of a cluster member the part of
// package wal that is not public. Package wal sets the functions during its initialization.
package stablehook

import (
	"io"
	"time"
)

// A Backup has all of a backup except its blocks.
type Backup struct {
	Identity       uint64
	Position       uint64
	Positions, IDs uint64 // the highest numbers that may have been issued
	Meta           []byte

	// Claimed is the time, in Unix ms, from which a restore counts the age of Positions and IDs. With 0, it
	// takes the clock in Meta.
	Claimed int64
}

// RestoredNumbers is wal.SnapshotInfo.RestoredNumbers for numbers as in a Backup.
var RestoredNumbers func(positions, ids uint64, claimed int64) (position, id uint64)

// StartPosition returns the position after which a database begins if it is created now. It is far above 0.
var StartPosition func(now time.Time) uint64

// WriteBackup writes a backup without a log. produce passes the blocks to its argument. The footer is missing
// after any error.
var WriteBackup func(to io.Writer, b Backup, produce func(block func(raw []byte) error) error) error

// CopyBackup copies a backup, and replaces its meta by the result of edit. The copy keeps the checksums of
// the blocks, which are not verified. Errors refer to the backup by name.
var CopyBackup func(to io.Writer, from io.Reader, name string, edit func(meta []byte) ([]byte, error)) error

// A Producer is the argument of wal.Log.StreamBackup.
type Producer = func(block func(raw []byte) error) (position, ids uint64, meta []byte, err error)

// StreamBackup is wal.Log.StreamBackup for a backup with the given identity.
var StreamBackup func(l Log, identity uint64, to io.Writer, produce Producer) error

// A SnapshotWriter is a *wal.SnapshotWriter.
type SnapshotWriter interface {
	Commit(position uint64, meta []byte) error
	Abort()
}

// PrepareCommit is for a snapshot that cannot be taken again. It syncs the blocks, which must be
// complete. If it succeeds, Commit waits on a full disk until there is space or stop is closed. A
// failed sync still fails Commit.
var PrepareCommit func(w SnapshotWriter, stop <-chan struct{}) error

// A Log is a *wal.Log.
type Log interface{ Identity() uint64 }

// RaiseLog gives the control file version 4, before any record that is appended later is written. It does not block.
var RaiseLog func(l Log)

// RaiseSnapshot gives a snapshot or a backup the version that releases before 0.6.0 refuse. block is the function
// that takes its blocks. The request is an empty block, so it passes through whatever checks or forwards them.
// In a stream, it must precede all others.
func RaiseSnapshot(block func(raw []byte) error) error { return block(nil) }

// SegmentStarts returns the position at which each segment begins, in order. There is at least one. A
// wal.Reader finds these without a scan.
var SegmentStarts func(l Log) []uint64

// ReadRange is a func(l *wal.Log, stream, first, end uint64) ([]wal.Record, error). It is wal.Log.Read for
// the index first, and adds those of the following records before end that the same read call provides.
var ReadRange any
