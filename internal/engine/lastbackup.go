package engine

import (
	"cmp"
	"fmt"
	"sync/atomic"

	"weensydb/internal/backend"
	"weensydb/internal/storage/wal"
)

// A single node keeps the time of its last verified backup in a file beside its log, which earlier releases
// ignore. The file has the identity of the log, so that it does not apply to another database.
const (
	lastBackupName   = "last-backup"
	lastBackupFormat = "log %016x\ntime %d\n" // Unix ms
)

// lastBackup is that time.
type lastBackup struct {
	dir      wal.FS
	identity uint64
	time     atomic.Int64  // 0: none is known
	turn     chan struct{} // holds a token while the file is written
}

// openLastBackup reads the file in dir. One that is missing or invalid counts as no backup.
func openLastBackup(dir wal.FS, identity uint64) *lastBackup {
	b := &lastBackup{dir: dir, identity: identity, turn: make(chan struct{}, 1)}
	b.time.Store(LastBackup(dir, identity))
	return b
}

// LastBackup returns when the last backup of a single node's log was verified, in Unix ms, or 0.
func LastBackup(dir wal.FS, identity uint64) int64 {
	text := string(readSmallFile(dir, lastBackupName))
	var log uint64
	var time int64
	if _, err := fmt.Sscanf(text, lastBackupFormat, &log, &time); err != nil || log != identity {
		return 0
	}
	return time
}

// record sets the time. If the file cannot be written, the time still holds until a restart.
func (b *lastBackup) record(now int64) error {
	b.turn <- struct{}{}
	defer func() { <-b.turn }()
	b.time.Store(now)
	if err := ReplaceFile(b.dir, lastBackupName, fmt.Appendf(nil, lastBackupFormat, b.identity, now)); err != nil {
		return fmt.Errorf("%w: %w", backend.ErrNotRecorded, err)
	}
	return nil
}

// ReplaceFile replaces a file atomically and durably.
func ReplaceFile(dir wal.FS, name string, data []byte) error {
	return ReplaceFileWith(dir, name, func(wal.File) []byte { return data })
}

// ReplaceFileWith is ReplaceFile for content that depends on the new file.
func ReplaceFileWith(dir wal.FS, name string, content func(wal.File) []byte) error {
	temporary := name + ".tmp"
	file, err := dir.Create(temporary)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(content(file), 0)
	if err = cmp.Or(err, file.Sync(), file.Close()); err == nil {
		err = dir.Rename(temporary, name)
	}
	if err != nil {
		dir.Remove(temporary)
		return err
	}
	return dir.SyncDir()
}
