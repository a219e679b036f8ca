package weensydb

import (
	"context"
	"errors"
	"fmt"
	"io"

	"weensydb/internal/engine"
	"weensydb/internal/storage/wal"
)

// Restore creates the data directory dir from a backup, which [DB.Backup], a client or "weensydb backup" has
// written. [Open] then opens it as a new database, whose fencing and CAS tokens are far above those of the backup's.
// Two restores of one backup can issue the same tokens; "weensydb restore --after-token" prevents that. A delayed
// flush_all that was pending is left out.
//
// Restore never replaces data: if dir exists and is not empty, the error matches [io/fs.ErrExist]. It verifies every
// checksum, and after an error leaves dir as it was. If the process dies meanwhile, Open refuses dir until another
// Restore succeeds. ctx is checked between reads of backup.
func Restore(ctx context.Context, dir string, backup io.Reader) error {
	if dir == "" {
		return errors.New("restore: no data directory")
	}
	err := wal.UndoFailedRestore(dir, func() error {
		_, _, err := engine.Restore(wal.RestoreOptions{Dir: dir, Path: "the backup"}, contextReader{ctx, backup})
		return err
	})
	if err != nil {
		return fmt.Errorf("restore %s: %w", dir, err)
	}
	return nil
}

// A contextReader fails once its context is done.
type contextReader struct {
	ctx    context.Context
	source io.Reader
}

func (r contextReader) Read(to []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.source.Read(to)
}
