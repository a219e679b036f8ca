// Package admin implements the backup, restore, verify and inspect commands.
package admin

import (
	"fmt"
	"os"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/wire"
)

// BackupCommand writes a backup of a running server to a file.
type BackupCommand struct {
	session.Target
	File  string `arg:"" name:"FILE" help:"Output file; '-' is standard output."`
	Force bool   `env:"-" help:"Replace FILE if it exists."`
	Keep  *int   `env:"-" placeholder:"N" help:"Treat FILE as a directory: add a backup that is named after the current time, and then delete all but the newest N."`

	KeepOnly bool `env:"-" help:"With --keep, also delete the last backup of another database, or of far more items or messages."`
}

// Help returns the detailed help text.
func (*BackupCommand) Help() string {
	return `The backup is a consistent snapshot, taken while the server keeps serving. FILE appears only after every checksum has been verified and the data has been fsynced. --timeout limits only the time without progress.

Beyond the newest N, --keep retains the newest backup of each other database, and the newest that has over twice the items of the new one, because the server may have lost its data. An older backup stays too if it has over twice the items of every newer one. So does a file that cannot be read. The same rule applies to messages, but only for 30 days and without a warning, because a queue also shrinks in normal use. Files dated in the future are neither counted nor deleted. The server records the time of each verified backup, for its metrics.

To restore it, run 'weensydb restore FILE DIR'. A cache (--cache) cannot be backed up.`
}

// Run executes the command.
func (c *BackupCommand) Run(s *session.Session) error {
	if c.Keep == nil && c.KeepOnly {
		return exit.Misused("--keep-only needs --keep")
	}
	if c.Keep == nil {
		_, err := c.write(s, c.File)
		return err
	}
	if *c.Keep < 1 {
		return exit.Misused("--keep must be at least 1")
	}
	if info, err := os.Stat(c.File); err != nil || !info.IsDir() {
		return exit.Misused("--keep needs an existing directory, but %s is not one", c.File)
	}
	name := time.Now().UTC().Format(datedName)
	b, err := c.write(s, disk.Join(c.File, name))
	if err != nil {
		return err
	}
	r := rotation{dir: c.File, latest: b, stderr: s.Stderr, unprotected: c.KeepOnly}
	return r.prune(name, *c.Keep)
}

// write takes one backup.
func (c *BackupCommand) write(s *session.Session, name string) (b backupfile.Backup, err error) {
	to, file, err := files.CreateOutput(s, name, c.Force)
	if err != nil {
		return b, err
	}
	began := time.Now()
	conn, err := s.Connect(c.Target)
	if err == nil {
		b, err = backupfile.Download(s, conn, to, backend.CheckBlock)
	}
	if file != nil {
		err = file.Finish(err)
	}
	if err != nil {
		return b, err
	}
	warnOfRestore(s, &b)
	if err := reportVerified(conn, time.Since(began)); err != nil {
		fmt.Fprintf(s.Stderr, "weensydb: warning: the backup is complete, but the server has not recorded its time: %s\n", exit.ErrorText(err))
	}
	if file == nil {
		return b, nil
	}
	return b, s.Say(fmt.Sprintf("%s: position %d, %d bytes, %s: verified", name, b.Position, b.Size, b.Contents()), nil)
}

// reportTimeout limits the wait for the reply to a report, since --timeout is usually far longer.
const reportTimeout = 30 * time.Second

// reportVerified tells the server that a backup has succeeded, and how long that took.
func reportVerified(conn *remote.Client, age time.Duration) error {
	conn.Timeout = min(conn.Timeout, reportTimeout)
	_, err := conn.Ask(fmt.Appendf(nil, "backup_verified %d\r\n", age.Milliseconds()), wire.ReplyOK)
	return err
}
