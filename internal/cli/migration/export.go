package migration

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"os/signal"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/child"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
	"weensydb/internal/cli/migrate"
	"weensydb/internal/cli/session"
	"weensydb/internal/storage/store"
)

// ExportCommand writes all items and messages of a server as JSON lines.
type ExportCommand struct {
	session.Target
	File   string  `arg:"" optional:"" name:"FILE" help:"The output file. If omitted or '-', standard output."`
	Prefix *string `env:"-" placeholder:"PREFIX" help:"Export only the items with this prefix, and no messages."`
	Force  bool    `env:"-" help:"Replace FILE if it exists."`
}

// Help returns the detailed help text.
func (*ExportCommand) Help() string {
	return `Writes a consistent snapshot of all items and messages, one JSON object per line, in no particular order. Keys and values that are not text appear as key_base64 and value_base64. Recently expired items may be included; import skips them. A message has the kind "message", and 'weensydb import --messages' loads it. Locks and prepared transactions are not exported; a backup includes them.

With --prefix, it lists the items in the order of their keys, and needs only the read right. That is not a snapshot: an item that changes meanwhile may have either value. Expiries are rounded to a second, 'id' is 0, and the marks 'stale' and 'won' are omitted.

A cache (--cache) can be exported only with --prefix. To copy one, use weensydb import --from-memcached.`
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
	out, export := bufio.NewWriterSize(to, 64<<10), c.exportSnapshot
	if c.Prefix != nil {
		export = c.exportPrefix
	}
	contents, err := export(s, out)
	if err == nil {
		err = out.Flush()
	}
	if file != nil {
		if err = file.Finish(err); err == nil {
			err = s.Say(c.File+": "+contents, nil)
		}
	}
	return exit.Ended(err)
}

// exportSnapshot writes the lines of a backup, and describes them.
func (c *ExportCommand) exportSnapshot(s *session.Session, out io.Writer) (contents string, err error) {
	conn, err := s.Connect(c.Target)
	if err != nil {
		return "", err
	}
	w := &migrate.LineWriter{Out: out}
	b, err := backupfile.Download(s, conn, nil, w.WriteBlock)
	if err := cmp.Or(w.Failed, err); err != nil {
		return "", err
	}
	if b.Image.FlushDue != store.Never {
		fmt.Fprintf(s.Stderr, "weensydb: warning: a flush_all is scheduled for %s; the export does not record it\n", migrate.TimeText(b.Image.FlushDue))
	}
	b.Items -= w.Placeholders.Load()
	return fmt.Sprintf("%s of position %d", b.Contents(), b.Position), nil
}

// exportPrefix is exportSnapshot for a listing.
func (c *ExportCommand) exportPrefix(s *session.Session, out io.Writer) (contents string, err error) {
	db, err := s.OpenClient(&c.Target, "export")
	if err != nil {
		return "", err
	}
	defer db.Close()
	ctx, stop := signal.NotifyContext(context.Background(), exit.Signals()...)
	defer stop()
	context.AfterFunc(ctx, stop) // If the output is blocked, a second signal ends the process.
	encoder, items := textio.NewJSONEncoder(out), int64(0)
	for item, err := range db.All(ctx, *c.Prefix) {
		if err != nil {
			return "", child.Explain(err)
		}
		if err := encoder.Encode(migrate.LineOf(item)); err != nil {
			return "", err
		}
		items++
	}
	return textio.Plural(items, "item", "items"), nil
}
