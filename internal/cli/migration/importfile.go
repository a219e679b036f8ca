package migration

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"sync"

	"weensydb/internal/backend"
	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/files"
	"weensydb/internal/cli/migrate"
	"weensydb/internal/cli/progress"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/storage/store"
)

// importFile imports a backup or a file of lines.
func importFile(s *session.Session, name string, conn *remote.Client, t *migrate.Tally) error {
	in, err := files.OpenInput(s, name)
	if err != nil {
		return err
	}
	defer in.Close()
	again := in.Rereader()
	buffered := bufio.NewReaderSize(in.Reader, 64<<10)
	if _, err := buffered.Peek(1); err == io.EOF {
		fmt.Fprintln(s.Stderr, "weensydb: warning: the input is empty: either the database was empty, or the command that wrote it failed")
		return nil
	} else if err != nil {
		return err
	}
	format, source, err := backupfile.Identify(buffered)
	if err != nil {
		return err
	}
	switch format {
	case backupfile.Binary:
		in.Reader = source
		return importBackup(s, in, again, conn, t)
	case backupfile.Export, backupfile.Unknown:
		source, end := progress.Watch("importing", s.Stderr, source, in.Size)
		end = sync.OnceFunc(end)
		defer end()
		return migrate.ImportLines(source, conn, t, func() migrate.Progress {
			end()
			return newCountBar(s, "importing", "messages")
		})
	}
	return format.Refusal(in.Name)
}

// importBackup verifies the backup in, and then imports it from again. If that is nil, it makes a temporary copy.
func importBackup(s *session.Session, in *files.Input, again io.Reader, conn *remote.Client, t *migrate.Tally) error {
	var first io.Reader = in
	if again == nil {
		copied, err := os.CreateTemp("", "weensydb-import-*")
		if err != nil {
			return fmt.Errorf("a backup from a pipe needs a temporary file: %w", err)
		}
		os.Remove(copied.Name()) // so that a signal leaves nothing; Windows refuses until it is closed
		defer os.Remove(copied.Name())
		defer copied.Close()
		first, again = io.TeeReader(in, io.NewOffsetWriter(copied, 0)), copied
	}
	source, end := progress.Watch("verifying", s.Stderr, first, in.Size)
	b, err := backupfile.Read(source, in.Name, backend.CheckBlock)
	end()
	if err != nil {
		return err
	}
	if b.Image.FlushDue != store.Never {
		fmt.Fprintf(s.Stderr, "weensydb: warning: the backup has a flush_all that is scheduled for %s; the import leaves it out\n",
			migrate.TimeText(b.Image.FlushDue))
	}
	read := func(readBlock func([]byte) (int64, error)) error {
		source, end := progress.Watch("importing", s.Stderr, again, b.Size)
		defer end()
		_, err := backupfile.Read(source, in.Name, readBlock)
		return err
	}
	newMessageBar := func() migrate.Progress { return newCountBar(s, "importing", "messages") }
	return migrate.ImportRecords(b.SnapshotInfo, read, conn, t, newMessageBar)
}
