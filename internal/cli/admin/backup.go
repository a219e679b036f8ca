// Package admin implements the backup, restore, verify and inspect commands.
package admin

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/disk"
	"weensydb/internal/textio"
)

// BackupCommand writes a backup of a running server to a file.
type BackupCommand struct {
	session.Target
	File  string `arg:"" name:"FILE" help:"Output file; '-' is standard output."`
	Force bool   `env:"-" help:"Replace FILE if it exists."`
	Keep  *int   `env:"-" placeholder:"N" help:"Treat FILE as a directory: add a backup that is named after the current time, and then delete all but the newest N."`
}

// Help returns the detailed help text.
func (*BackupCommand) Help() string {
	return `The backup is a consistent snapshot, taken while the server keeps serving. FILE appears only after every checksum has been verified and the data has been fsynced.

To restore it, run 'weensydb restore FILE DIR'. A cache (--cache) cannot be backed up.`
}

// Run executes the command.
func (c *BackupCommand) Run(s *session.Session) error {
	if c.Keep == nil {
		return c.write(s, c.File)
	}
	if *c.Keep < 1 {
		return exit.Misused("--keep must be at least 1")
	}
	if info, err := os.Stat(c.File); err != nil || !info.IsDir() {
		return exit.Misused("--keep needs an existing directory, but %s is not one", c.File)
	}
	name := time.Now().UTC().Format(datedName)
	if err := c.write(s, disk.Join(c.File, name)); err != nil {
		return err
	}
	return prune(c.File, name, *c.Keep)
}

// datedName is the time layout of the names that --keep gives. They sort by age.
const datedName = "weensydb-20060102T150405Z.backup"

// prune deletes the oldest dated backups in dir, so that keep remain, and the temporary files of
// killed runs. It ignores names after latest, which are due to a wrong clock or a concurrent run.
// Otherwise they would displace recent backups, and two runs could delete each other's.
func prune(dir, latest string, keep int) error {
	entries, err := os.ReadDir(dir)
	for _, entry := range slices.Backward(entries) {
		name := entry.Name()
		dated, rest := name[:min(len(name), len(datedName))], name[min(len(name), len(datedName)):]
		if _, bad := time.Parse(datedName, dated); bad != nil || name >= latest || !entry.Type().IsRegular() {
			continue
		}
		if rest == "" {
			keep--
		}
		// A temporary file that is older than a deleted backup belongs to no running command.
		if keep < 1 && (rest == "" || strings.HasSuffix(rest, ".tmp")) {
			err = errors.Join(err, os.Remove(disk.Join(dir, name)))
		}
	}
	return err
}

// write takes one backup.
func (c *BackupCommand) write(s *session.Session, name string) error {
	to, file, err := createOutput(s, name, c.Force)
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
	return s.Say(fmt.Sprintf("%s: position %d, %d bytes, %s: verified", name, b.Position, b.Size, textio.Plural(b.Items, "item", "items")), nil)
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
