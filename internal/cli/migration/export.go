package migration

import (
	"bufio"
	"cmp"
	"fmt"

	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
	"weensydb/internal/cli/migrate"
	"weensydb/internal/cli/session"
	"weensydb/internal/storage/store"
)

// ExportCommand writes all items and messages of a server as JSON lines.
type ExportCommand struct {
	session.Target
	File  string `arg:"" optional:"" name:"FILE" help:"The output file. If omitted or '-', standard output."`
	Force bool   `env:"-" help:"Replace FILE if it exists."`
}

// Help returns the detailed help text.
func (*ExportCommand) Help() string {
	return `Writes a consistent snapshot of all items and messages, one JSON object per line, in no particular order. Keys and values that are not text appear as key_base64 and value_base64. Recently expired items may be included; import skips them. A message has the kind "message", and 'weensydb import --messages' loads it. Locks and prepared transactions are not exported; a backup includes them.

A cache (--cache) cannot be exported. To copy one, use weensydb import --from-memcached.`
}

// Run executes the command.
func (c *ExportCommand) Run(s *session.Session) error {
	to, file := s.Stdout, (*files.NewFile)(nil)
	if name := cmp.Or(c.File, files.Standard); name != files.Standard {
		var err error
		if file, err = files.CreateFile(name, c.Force); err != nil {
			return err
		}
		to = file
	}
	b, err := export(s, c.Target, bufio.NewWriterSize(to, 64<<10))
	if file != nil {
		if err = file.Finish(err); err == nil {
			err = s.Say(fmt.Sprintf("%s: %s of position %d", c.File, b.Contents(), b.Position), nil)
		}
	}
	if err == nil && b.Image.FlushDue != store.Never {
		fmt.Fprintf(s.Stderr, "weensydb: warning: a flush_all is scheduled for %s; the export does not record it\n", migrate.TimeText(b.Image.FlushDue))
	}
	return exit.Ended(err)
}

func export(s *session.Session, t session.Target, out *bufio.Writer) (backupfile.Backup, error) {
	conn, err := s.Connect(t)
	if err != nil {
		return backupfile.Backup{}, err
	}
	w := &migrate.LineWriter{Out: out}
	b, err := backupfile.Download(s, conn, nil, w.WriteBlock)
	b.Items -= w.Placeholders.Load()
	if w.Failed != nil {
		return b, w.Failed
	}
	return b, cmp.Or(err, out.Flush())
}
