package wal

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"weensydb/internal/base/sys/disk"
)

// RestoreOptions say where a backup goes.
type RestoreOptions struct {
	// Dir is the directory; it is made if it is not there. Unused with an FS.
	Dir string
	// FS is the directory behind an interface.
	FS FS
	// Path is the name of the backup for people.
	Path string
	// Workers is how many goroutines check the blocks.
	Workers int
	// AfterToken is a fencing or CAS token that clients may have, such as one from an earlier
	// restore. The backup is treated as if its server had issued all numbers up to it.
	AfterToken uint64
}

// RestoreTo makes a log of a backup, in a directory that is empty. All of the backup
// is checked; an error leaves no log, and lets none begin there: Open gives ErrRestore
// until a restore has succeeded. The log has an identity of its own, and its
// numbers are above those that were given before the backup was taken, and above 2^40
// more; see SnapshotInfo.RestoredNumbers. The error is ErrNotEmpty if the directory holds anything, a
// *DamageError if the backup is not what was written, and ErrExhausted if its numbers or AfterToken are too high.
func RestoreTo(o RestoreOptions, backup io.Reader) (SnapshotInfo, error) {
	directory := o.FS
	if directory == nil {
		var err error
		if directory, err = Dir(o.Dir); err != nil {
			return SnapshotInfo{}, err
		}
	}
	directory = checked(directory)
	lock, err := directory.Lock()
	if err != nil {
		return SnapshotInfo{}, err
	}
	info, err := restore(directory, &o, backup)
	if err == nil && o.FS == nil {
		err = removeIncidents(newDir(o.Dir).incidents())
	}
	return info, errors.Join(err, lock.Close())
}

// UndoFailedRestore runs a call of RestoreTo for the directory at path. If that fails, it removes the files and
// directories that the call has created, and with them the mark that keeps a log from beginning there.
func UndoFailedRestore(path string, restoreTo func() error) error {
	if err := ignoreMissing(checkEmpty(newDir(path))); err != nil { // before the lock file is written
		return err
	}
	missing := func(path string) bool {
		_, err := os.Lstat(path)
		return isMissing(err)
	}
	created := []string{disk.Join(path, temporarySnapshot), disk.Join(path, lockName)}
	created = slices.DeleteFunc(created, func(file string) bool { return !missing(file) })
	for ; missing(path) && path != disk.Parent(path); path = disk.Parent(path) {
		created = append(created, path)
	}
	err := restoreTo()
	if err != nil && !errors.Is(err, ErrInUse) && !errors.Is(err, ErrNotEmpty) { // those mean another user
		for _, name := range created {
			err = errors.Join(err, ignoreMissing(os.Remove(name)))
		}
	}
	return err
}

func restore(fs FS, o *RestoreOptions, backup io.Reader) (info SnapshotInfo, err error) {
	if err := checkEmpty(fs); err != nil {
		return info, err
	}
	c := control{version: formatVersion, identity: random(), cutoff: cutoff{oldest: 1}}
	file, err := fs.Create(temporarySnapshot)
	if err != nil {
		return info, err
	}
	if err := fs.SyncDir(); err != nil {
		return info, errors.Join(err, file.Close())
	}
	info, err = restoreSnapshot(file, c.identity, o, backup)
	if err = errors.Join(err, file.Close()); err == nil {
		err = fs.Rename(temporarySnapshot, info.Name)
	}
	if err != nil {
		return info, errors.Join(err, markFailed(fs))
	}
	info.Identity = c.identity
	if info.Raised {
		c.version = RaisedVersion
	}
	c.cutoff.snapshot, c.cutoff.last = info.Position, info.Position
	c.positions, c.ids = info.RestoredNumbers()
	file, err = c.create(fs) // it syncs the directory
	if err != nil {
		return info, errors.Join(err, markFailed(fs), fs.Remove(info.Name))
	}
	return info, file.Close()
}

// markFailed leaves an empty file, by which Open knows that there was to be a log: a server
// that started there would have nothing of what the backup has.
func markFailed(fs FS) error {
	file, err := fs.Create(temporarySnapshot)
	if err != nil {
		return err
	}
	return file.Close()
}

// foundingName is the file of a node that has waited for a cluster, and has no data.
const foundingName = "founding"

// checkEmpty allows what a Restore that was killed leaves, the lock, foundingName, and the entries
// of a freshly formatted volume.
func checkEmpty(fs FS) error {
	names, err := fs.List()
	if err != nil {
		return err
	}
	allowed := []string{lockName, temporarySnapshot, temporaryName, incidentName, foundingName}
	for _, name := range names {
		if !slices.Contains(allowed, name) && !disk.IsVolumeEntry(name) {
			return fmt.Errorf("%w: it contains %s", ErrNotEmpty, fs.Path(name))
		}
	}
	return nil
}

// restoreSnapshot copies a backup while it is checked. Its header names another log:
// that is all that changes.
func restoreSnapshot(file File, identity uint64, o *RestoreOptions, backup io.Reader) (info SnapshotInfo, err error) {
	info, err = VerifySnapshot(io.TeeReader(backup, io.NewOffsetWriter(file, 0)), o.Path, o.Workers)
	if err == nil {
		info.claim(o.AfterToken)
		err = info.CheckRestorable()
	}
	if err != nil {
		return info, err
	}
	b := make([]byte, snapshotHeaderSize)
	if _, err := file.ReadAt(b, 0); err != nil {
		return info, err
	}
	h, err := parseSnapshotHeader(b, o.Path)
	if err != nil {
		return info, err
	}
	h.identity, h.claimed = identity, 0
	if _, err := file.WriteAt(h.encode(), 0); err != nil {
		return info, err
	}
	return info, file.Sync()
}
