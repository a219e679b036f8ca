package engine

import (
	"bufio"
	"io"
	"runtime"

	"weensydb/internal/backend/config"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// maxBackupBlock bounds a block of a backup, in bytes: it holds at most the
// largest item and some small ones.
const maxBackupBlock = config.MaxMaxItemSize + 1<<20

// LimitBlocks enforces maxBackupBlock. Bytes after the footer are passed on, to be
// reported as corruption.
func LimitBlocks(source io.Reader) io.Reader {
	return io.MultiReader(wal.LimitSnapshot(source, maxBackupBlock), source)
}

// Restore is wal.RestoreTo, but leaves out a pending delayed flush. flushDue is the time of that in Unix ms, or
// store.Never. Restore sets o.Workers itself.
func Restore(o wal.RestoreOptions, backup io.Reader) (info wal.SnapshotInfo, flushDue int64, err error) {
	o.Workers = runtime.GOMAXPROCS(0)
	from, to := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer from.Close()
		info, err = wal.RestoreTo(o, bufio.NewReaderSize(from, 256<<10))
	}()
	cancelFlush := func(meta []byte) ([]byte, error) {
		image, err := store.ParseImage(meta)
		flushDue, image.FlushDue = image.FlushDue, store.Never
		return image.AppendTo(nil), err
	}
	to.CloseWithError(wal.CopyBackup(to, LimitBlocks(backup), o.Path, cancelFlush))
	<-done
	return info, flushDue, err
}
