// Package admin implements the backup, restore, verify and inspect commands.
package admin

import (
	"fmt"
	"io"

	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/textio"
)

// BackupCommand writes a backup of a running server to a file.
type BackupCommand struct {
	session.Target
	File  string `arg:"" name:"FILE" help:"Output file; '-' is standard output."`
	Force bool   `env:"-" help:"Replace FILE if it exists."`
}

// Help returns the detailed help text.
func (*BackupCommand) Help() string {
	return `The backup is a consistent snapshot, taken while the server keeps serving. FILE appears only after every checksum has been verified and the data has been fsynced.

To restore it, run 'weensydb restore FILE DIR'. A cache (--cache) cannot be backed up.`
}

// Run executes the command.
func (c *BackupCommand) Run(s *session.Session) error {
	to, file, err := createOutput(s, c.File, c.Force)
	if err != nil {
		return err
	}
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
	var b backupfile.Backup
	if err == nil {
		b, err = backupfile.Download(s, conn, to, nil)
	}
	if err == nil {
		warnIfNotRestorable(s, &b)
	}
	if file == nil {
		return err
	}
	if err = file.Finish(err); err != nil {
		return err
	}
	return s.Say(fmt.Sprintf("%s: position %d, %d bytes, %s: verified", c.File, b.Position, b.Size, textio.Plural(b.Items, "item", "items")), nil)
}

// createOutput begins the file of that name, or gives standard output and no file.
// Bytes are no sight for a person.
func createOutput(s *session.Session, name string, force bool) (io.Writer, *files.NewFile, error) {
	if name == files.Standard {
		if session.IsTerminal(s.Stdout) {
			return nil, nil, exit.Misused("standard output is a terminal: specify a file name")
		}
		return s.Stdout, nil, nil
	}
	file, err := files.CreateFile(name, force)
	if err != nil {
		return nil, nil, err
	}
	return file, file, nil
}
