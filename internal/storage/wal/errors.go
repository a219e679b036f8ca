package wal

import (
	"errors"
	"fmt"
	"io/fs"

	"weensydb/internal/base/errs"
)

var (
	// ErrClosed: the log has been closed.
	ErrClosed = errors.New("stable: the log is closed")
	// ErrInUse: another process, or another Log of this one, has the directory.
	ErrInUse = errors.New("stable: the directory is in use")
	// ErrNoLog: there is no log in the directory.
	ErrNoLog = errors.New("stable: there is no log in the directory")
	// ErrNoRecord: the stream has no record at the index.
	ErrNoRecord = errors.New("stable: the stream has no record at that index")
	// ErrSnapshot: another snapshot is being written.
	ErrSnapshot = errors.New("stable: a snapshot is already in progress")
	// ErrNoSnapshot: the log has none.
	ErrNoSnapshot = errors.New("stable: there is no snapshot")
	// ErrNotEmpty: there is something where a backup should go.
	ErrNotEmpty = errs.Detail(fs.ErrExist, "stable: the directory is not empty")
	// ErrRestore: a restore into the directory has failed, or was cut short.
	ErrRestore = errors.New("stable: the directory holds an incomplete restore: " +
		"restore the backup again, or delete " + temporarySnapshot + " there to start without data")
	// ErrVersion: a file was written by a newer version of this program.
	ErrVersion = errors.New("stable: the data format is newer than this version supports")
)

// A DamageError says that the disk does not hold what it had promised to hold.
// Open has changed nothing then.
type DamageError struct {
	File   string
	Offset int64 // in bytes
	Reason string
}

func (e *DamageError) Error() string {
	return fmt.Sprintf("stable: %s is damaged at byte %d: %s. Nothing was changed. Acknowledged writes may be lost: "+
		"check the disk, keep a copy of the directory, and restore it from a backup, or move it away to start empty", e.File, e.Offset, e.Reason)
}

// must panics if an invariant is broken; doc.go lists them.
func must(ok bool, invariant string) {
	if !ok {
		panic("stable: broken invariant: " + invariant)
	}
}
