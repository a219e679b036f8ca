package admin

import (
	"bufio"
	"cmp"
	"fmt"
	"io"

	"weensydb/internal/backend"
	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/migrate"
	"weensydb/internal/cli/progress"
	"weensydb/internal/cli/session"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// inspectBackup tells what is in a backup, or prints its items.
func inspectBackup(s *session.Session, path string, items bool, out *bufio.Writer) error {
	if items {
		w := &migrate.LineWriter{Inspect: true, Out: out}
		_, err := backupfile.ReadFile(s, progress.NewBar("verifying", s.Stderr), path, w.WriteBlock)
		if w.Failed != nil {
			return exit.Ended(w.Failed)
		}
		return cmp.Or(exit.Ended(out.Flush()), err)
	}
	b, err := backupfile.ReadFile(s, progress.NewBar("verifying", s.Stderr), path, backend.CheckBlock)
	if err == nil {
		reportBackup(out, &b)
	}
	if flushed := out.Flush(); flushed != nil {
		return exit.Ended(flushed)
	}
	return conclude(s, backupVerdict(&b, err), err)
}

func reportBackup(out io.Writer, b *backupfile.Backup) {
	printField(out, "log", "%016x", b.Identity)
	printField(out, "position", "%d", b.Position)
	printField(out, "taken", "%s", migrate.TimeText(b.Image.Clock))
	printField(out, "claimed", "positions up to %d, IDs up to %d", b.Positions, b.IDs)
	printField(out, "blocks", "%d, of %d bytes before compression", b.Blocks, b.Raw)
	printField(out, "bytes", "%d", b.Size)
	if b.Image.FlushDue != store.Never {
		printField(out, "flush_all", "at %s", migrate.TimeText(b.Image.FlushDue))
	}
	fmt.Fprintln(out)
}

// reportSnapshots prints a line for each snapshot of a directory.
func reportSnapshots(out io.Writer, snapshots []wal.InspectedSnapshot) {
	if len(snapshots) == 0 {
		return
	}
	const row = "%-21s  %10v  %10v  %8v  %10v  %s\n"
	fmt.Fprintf(out, "\n"+row, "snapshot", "bytes", "raw bytes", "blocks", "position", "state")
	for _, s := range snapshots {
		if s.Size == 0 { // it was not read
			fmt.Fprintf(out, row, s.Name, "-", "-", "-", s.Position, s.State)
			continue
		}
		fmt.Fprintf(out, row, s.Name, s.Size, s.Raw, s.Blocks, s.Position, s.State)
	}
}
