package admin

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"

	"weensydb/internal/backend"
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
	"weensydb/internal/cli/packaged"
	"weensydb/internal/cli/progress"
	"weensydb/internal/cli/session"
	"weensydb/internal/engine"
	"weensydb/internal/storage/wal"
)

// RestoreCommand creates a data directory from a backup.
type RestoreCommand struct {
	File string `arg:"" name:"FILE" help:"Backup to restore; '-' is standard input."`
	Dir  string `arg:"" name:"DIR" help:"Data directory to create. If it exists, it must be empty."`

	backupfile.FlushFlag
	backupfile.TokenFlag
}

// Help returns the detailed help text.
func (*RestoreCommand) Help() string {
	return `Verifies the backup and writes it to DIR, without any delayed flush_all that was pending. Start the server with 'weensydb serve --dir DIR'. If the restore fails, no server starts in DIR until another restore succeeds. To restore a cluster, run 'weensydb cluster init' on DIR, or use 'weensydb cluster restore'.

` + backupfile.TokenHelp
}

// Run executes the command.
func (c *RestoreCommand) Run(s *session.Session) error {
	if err := c.prepareDir(); err != nil {
		return err
	}
	info, err := c.restore(s)
	if err != nil {
		return err
	}
	result := fmt.Sprintf("%s: position %d, %d bytes", c.Dir, info.Position, info.Size)
	if commands := packaged.StartCommands(c.Dir); commands != "" {
		const advice = "\nFor a cluster, run 'weensydb cluster init' next. If this is the 'dir' of a single server, run:\n"
		return s.Say(result+advice+commands, nil)
	}
	start := textio.ShellJoin("weensydb", "serve", "--dir", c.Dir)
	if textio.ShellJoin(c.Dir) == c.Dir { // otherwise the quotes would be nested
		start = "'" + start + "'"
	}
	return s.Say(result+"; start it with "+start, nil)
}

func (c *RestoreCommand) restore(s *session.Session) (info wal.SnapshotInfo, err error) {
	if err := c.CheckToken(); err != nil {
		return info, err
	}
	in, err := files.OpenInput(s, c.File)
	if err != nil {
		return info, err
	}
	defer in.Close()
	source, err := backupfile.RefuseOtherFormats(in.Reader, in.Name)
	if err != nil {
		return info, err
	}
	in.Reader = source
	source, end := progress.Watch("restoring", s.Stderr, in, in.Size)
	options := wal.RestoreOptions{Dir: c.Dir, Path: in.Name, AfterToken: c.AfterToken}
	info, flushDue, err := engine.Restore(options, source)
	end()
	switch {
	case err == nil:
		backupfile.WarnOfFlush(s.Stderr, flushDue)
	case errors.Is(err, wal.ErrInUse):
		return info, exit.Refused("%s is in use by a server", c.Dir)
	case errors.Is(err, wal.ErrExhausted):
		return info, exit.Refused("%s is intact but cannot be restored: %w. %s", in.Name, err, importAdvice)
	}
	return info, backupfile.Explain(in.Name, err)
}

// prepareDir checks the directory, and marks it unless it holds a database. A refused one is marked too,
// because the next command of a script would start a server there.
func (c *RestoreCommand) prepareDir() error {
	refusal := checkRestore(c.Dir)
	if _, _, err := wal.Probe(wal.Options{Dir: c.Dir}); !errors.Is(err, wal.ErrNoLog) {
		return refusal
	}
	if err := c.markIncomplete(); err != nil || refusal == nil {
		return cmp.Or(refusal, err)
	}
	return exit.Misused("%w; the empty file %s now keeps servers from starting there", refusal, incompleteMark)
}

// markIncomplete keeps servers from creating an empty database in the directory, until a restore succeeds.
func (c *RestoreCommand) markIncomplete() error {
	if err := disk.MakeDir(c.Dir); err != nil {
		return err
	}
	mark, err := os.OpenFile(disk.Join(c.Dir, incompleteMark), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(mark.Close(), disk.SyncDir(c.Dir))
}

// incompleteMark is the file by which wal.Open recognizes an incomplete restore.
const incompleteMark = "snapshot.tmp"

const importAdvice = "To load its items, start a server in a new directory and run 'weensydb import FILE'"

// warnOfRestore warns of an intact backup that restore would refuse.
func warnOfRestore(s *session.Session, b *backupfile.Backup) {
	if err := b.CheckRestorable(); err != nil {
		fmt.Fprintf(s.Stderr, "weensydb: warning: this backup cannot be restored: %v. %s\n", err, importAdvice)
	}
}

// checkRestore reports why a directory cannot be made.
func checkRestore(dir string) error {
	switch info, err := os.Stat(dir); {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err == nil && !info.IsDir(): // on Windows, ReadDir would report that it does not exist
		return exit.Misused("%s is not a directory", textio.Line(dir))
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return exit.Misused("%w", err)
	}
	// An interrupted restore leaves these, or a node that has waited for a cluster.
	leftovers := []string{"lock", incompleteMark, "new.tmp", "founding"}
	for _, e := range entries {
		if name := e.Name(); !slices.Contains(leftovers, name) && !disk.IsVolumeEntry(name) {
			return exit.Misused("%s is not empty: restore needs a new or empty directory (found %s)", textio.Line(dir), textio.Line(name))
		}
	}
	return nil
}

// VerifyCommand checks a backup or a data directory without contacting a server.
type VerifyCommand struct {
	Path string `arg:"" name:"PATH" help:"A backup ('-' is standard input), or a data directory that no server is using."`
}

// Help returns the detailed help text.
func (*VerifyCommand) Help() string {
	return `Verifies every checksum and modifies nothing. Prints one line: "whole" if the data is intact, or "damaged" with the location of the corruption. Use 'weensydb inspect' for details.`
}

// Run executes the command.
func (c *VerifyCommand) Run(s *session.Session) error {
	isDir, err := checkPath(c.Path)
	if err != nil {
		return err
	}
	if !isDir {
		b, err := backupfile.ReadFile(s, progress.NewBar("verifying", s.Stderr), c.Path, backend.CheckBlock)
		if err == nil {
			warnOfRestore(s, &b)
		}
		return conclude(s, backupVerdict(&b, err), err)
	}
	d := &dump{silent: true}
	in, err := inspect(s, c.Path, d, true)
	if err := explainInspect(c.Path, in, err); err != nil {
		return err
	}
	return conclude(s, d.verdict(in, err), err)
}

// conclude prints the verdict. err is what it is about.
func conclude(s *session.Session, verdict string, err error) error {
	if exit.Code(err) == exit.CodeUsage {
		return err
	}
	if printed := s.Say(verdict, nil); printed != nil || err == nil {
		return exit.Ended(printed)
	}
	return &exit.Failure{Code: exit.CodeRefused, Err: nil} // the verdict says why
}

// checkPath reports whether there is a directory, or a file.
func checkPath(path string) (isDir bool, err error) {
	if path == files.Standard {
		return false, nil
	}
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return false, exit.Misused("%s: no such file or directory", path)
	case err != nil:
		return false, exit.Misused("%w", err)
	}
	return info.IsDir(), nil
}

// backupVerdict is the one line that tells whether a backup is whole.
func backupVerdict(b *backupfile.Backup, err error) string {
	var damage *backupfile.Damage
	switch {
	case errors.As(err, &damage):
		return "damaged: " + textio.Line(cmp.Or(damage.Name, b.Name)+" "+damage.Where())
	case err != nil:
		return "not readable: " + textio.Line(err.Error())
	}
	return fmt.Sprintf("whole: %s in %s", b.Contents(), textio.Plural(b.Blocks, "block", "blocks"))
}
