package engine

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"

	"weensydb/internal/storage/wal"
)

// A BackupFile is a complete backup on the disk. Its reader must close it.
type BackupFile struct {
	io.Reader
	Position uint64
	Size     int64 // bytes
	Close    func() error
}

// WriteBackup has write produce a backup in a temporary file, which leaves the snapshot and the log as they are.
// That is for a Shrinkage that is Recent. write returns the position of the backup.
func WriteBackup(dir wal.FS, write func(io.Writer) (position uint64, err error)) (*BackupFile, error) {
	file, discard, err := CreateTemp(dir)
	if err != nil {
		return nil, err
	}
	position, writeErr := write(io.NewOffsetWriter(file, 0))
	size, sizeErr := file.Size()
	if err := errors.Join(writeErr, sizeErr); err != nil {
		discard()
		return nil, err
	}
	closeFile := func() error {
		discard()
		return nil
	}
	return &BackupFile{exactly(file, size), position, size, closeFile}, nil
}

// CreateTemp creates a file for a backup or a part of one. discard closes and removes it.
func CreateTemp(dir wal.FS) (f wal.File, discard func(), err error) {
	name := fmt.Sprintf("backup-%016x.tmp", rand.Uint64())
	f, err = dir.Create(name)
	if err != nil {
		return nil, nil, err
	}
	removeErr := dir.Remove(name) // so that a crash leaves nothing behind
	return f, func() {
		f.Close()
		if removeErr != nil { // Windows does not remove an open file
			dir.Remove(name)
		}
	}, nil
}

// writeAside is WriteBackup for a single node.
func (s *snapshotter) writeAside() (*BackupFile, error) {
	return WriteBackup(s.dir, func(to io.Writer) (position uint64, err error) {
		err = s.log.StreamSnapshot(to, func(block func([]byte) error) (uint64, []byte, error) {
			image, _, err := s.engine.Capture(1, block)
			position = image.Position
			return position, image.AppendTo(nil), err
		})
		return position, err
	})
}

// openNewest opens the newest snapshot as a backup.
func (s *snapshotter) openNewest() (*BackupFile, error) {
	snapshot, err := s.log.OpenSnapshot()
	if err != nil {
		return nil, err
	}
	backup, size, err := snapshot.AsBackup(snapshot.Position, snapshot.Positions, snapshot.IDs, snapshot.Meta)
	if err != nil {
		return nil, errors.Join(err, snapshot.Close())
	}
	return &BackupFile{backup, snapshot.Position, size, snapshot.Close}, nil
}
