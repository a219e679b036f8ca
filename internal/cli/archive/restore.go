package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/archive/replay"
	"weensydb/internal/base/quantity"
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
	"weensydb/internal/cli/serve"
	"weensydb/internal/cli/session"
	"weensydb/internal/storage/wal"
)

// RestoreCommand writes the state of a database at an earlier moment as a backup.
type RestoreCommand struct {
	Location
	File string `arg:"" name:"FILE" help:"Backup to write; '-' is standard output."`

	Time     *string `env:"-" group:"Target (give one):" placeholder:"TIME" help:"Such as 2030-01-02T14:07:00Z, '2030-01-02 14:07' or '10m ago'."`
	Position *uint64 `env:"-" group:"Target (give one):" placeholder:"N" help:"The last position to include, as 'archive log' shows it."`
	Latest   bool    `env:"-" group:"Target (give one):" help:"All that the archive holds."`

	Database  string `env:"-" placeholder:"ID" help:"The database to restore, if the archive has several."`
	RunNumber uint64 `env:"-" name:"run" placeholder:"N" help:"The run to restore from, if several contain the target."`
	Prefix    string `env:"-" placeholder:"PREFIX" help:"Restore only the keys with this prefix, and no messages."`
	Shard     *int   `env:"-" placeholder:"N" help:"Restore only what this shard owned at the target."`
	ExtendTTL bool   `env:"-" name:"extend-ttl" help:"Give each item the lifetime that it had left at the target, from now."`
	Force     bool   `env:"-" help:"Replace FILE if it exists."`
	backupfile.TokenFlag
	Reading
}

// Reading holds the flags of the commands that replay an archive.
type Reading struct {
	Memory  *string  `env:"-" placeholder:"SIZE" help:"Memory for items; the rest go to a temporary file. Default: 1G, or a quarter of the machine's or container's memory if that is less."`
	KeyFile []string `env:"-" sep:"none" placeholder:"FILE" help:"File with a private key of age, for an encrypted archive. May be repeated."`
}

// Help returns the detailed help text.
func (*RestoreCommand) Help() string {
	return `Writes an ordinary backup, and changes neither the archive nor a running database. Load it with 'weensydb restore' or 'weensydb cluster restore', or add its items to a running database with 'weensydb import'. FILE appears only if the restore is complete. The temporary file for items beyond --memory is in the same directory.

URL may also be a copy of the data directory of a single node, or of a member of a cluster without shards. It can be restored back to its snapshot. Copy it before you stop the server or take a backup, because both may take a new snapshot.

Items keep their values, flags, IDs, CAS tokens and expiry times, and messages are restored. Locks, leases of messages, request IDs, open prepared transactions and a pending delayed flush_all are dropped. Items that have expired since the target are omitted, unless you give --extend-ttl.

A database that is restored from FILE issues fencing tokens above those of every history that the archive has now, so write a new FILE for each restore. If an earlier restore from this archive was never archived itself, give --after-token. That is unnecessary only if the clocks are correct, the archive has not grown since that restore and ended less than 29 days ago, and that database was neither given --after-token nor restored or recovered again.`
}

// Run executes the command.
func (c *RestoreCommand) Run(s *session.Session) error {
	options, err := c.options(s)
	if err != nil {
		return err
	}
	ctx, stop := interruptible()
	defer stop()
	restore, to, file, err := c.open(ctx, s)
	if err != nil {
		return err
	}
	if file != nil {
		options.TempDir = disk.Parent(file.Name()) // the system's may be in memory
	}
	bar := newSteps(s.Stderr)
	options.Progress = bar.show
	result, err := restore(to, options)
	bar.end()
	if file != nil {
		err = file.Finish(err)
	}
	if err != nil {
		return explain(err)
	}
	remarkOn(s.Stderr, result)
	summary := describe(result)
	if c.Latest {
		summary += "\n" + describeAge(result, time.Now())
	}
	if file == nil {
		fmt.Fprintln(s.Stderr, summary)
		return nil
	}
	return s.Say(textio.Line(c.File)+": "+summary, nil)
}

// open begins standard output before it accesses the archive, which can take long. It creates a file only
// afterwards, when that is known to be outside of a data directory.
func (c *RestoreCommand) open(
	ctx context.Context, s *session.Session,
) (restore restoreFunc, to io.Writer, file *files.NewFile, err error) {
	if c.File == files.Standard {
		if to, _, err = files.CreateOutput(s, c.File, c.Force); err == nil {
			restore, err = c.source(ctx)
		}
		return restore, to, nil, err
	}
	if restore, err = c.source(ctx); err == nil {
		to, file, err = files.CreateOutput(s, c.File, c.Force)
	}
	return restore, to, file, err
}

func (c *RestoreCommand) options(s *session.Session) (o replay.Options, err error) {
	o = replay.Options{Run: c.RunNumber, Prefix: c.Prefix, Shard: c.Shard, ExtendTTL: c.ExtendTTL}
	o.AfterToken = c.AfterToken
	if err := c.CheckToken(); err != nil {
		return o, err
	}
	if o.Resources, err = c.resources(); err != nil {
		return o, err
	}
	switch {
	case c.Shard != nil && *c.Shard < 0:
		return o, exit.Misused("--shard must not be negative")
	case c.Latest && c.Time == nil && c.Position == nil:
	case !c.Latest && c.Time == nil && c.Position != nil:
		o.Target = replay.AtPosition(*c.Position)
	case !c.Latest && c.Time != nil && c.Position == nil:
		var ms int64
		ms, err = parseTime(s, "--time", *c.Time)
		o.Target = replay.AtTime(ms)
	default:
		err = exit.Misused("give exactly one of --time, --position and --latest; 'weensydb archive log' shows what can be restored")
	}
	return o, err
}

// minMemory keeps the writes to the temporary file from becoming tiny.
const minMemory = 16 << 20

// defaultMemory is half of a server's default, because an archiver may run in the same container.
func defaultMemory(ofServer int64) int64 {
	return min(max(ofServer/2, minMemory), replay.DefaultMemory)
}

func (r *Reading) resources() (replay.Resources, error) {
	if r.Memory == nil {
		return replay.Resources{Memory: defaultMemory(serve.DefaultMemory())}, nil
	}
	memory, err := quantity.Size(*r.Memory)
	if err != nil {
		return replay.Resources{}, exit.Misused("--memory: %w", err)
	}
	if memory < minMemory {
		return replay.Resources{}, exit.Misused("--memory must be at least 16M")
	}
	return replay.Resources{Memory: memory}, nil
}

type restoreFunc func(to io.Writer, o replay.Options) (*replay.Result, error)

// source returns the restore from the archive or the data directory at the URL.
func (c *RestoreCommand) source(ctx context.Context) (restoreFunc, error) {
	databases, err := c.databases(ctx, c.Database, c.KeyFile)
	if err == nil {
		return func(to io.Writer, o replay.Options) (*replay.Result, error) {
			return replay.Restore(ctx, databases, to, o)
		}, nil
	}
	if info, failure := os.Stat(c.URL); !errors.Is(err, archive.ErrNoArchive) || failure != nil || !info.IsDir() {
		return nil, err
	}
	if c.Database != "" || c.RunNumber != 0 {
		return nil, exit.Misused("%w, and --database and --run do not apply to a data directory", err)
	}
	if isSameDirectory(c.URL, disk.Parent(c.File)) && c.File != files.Standard {
		return nil, exit.Misused("write the backup outside of %s", c.URL)
	}
	return func(to io.Writer, o replay.Options) (*replay.Result, error) {
		result, err := replay.RestoreDirectory(ctx, c.URL, to, o)
		damage, damaged := errors.AsType[*wal.DamageError](err)
		switch {
		case damaged: // its own text has advice for a server
			return nil, exit.Refused("%s is damaged at byte %d: %s; if this is a copy, make another while the server is paused",
				damage.File, damage.Offset, damage.Reason)
		case errors.Is(err, wal.ErrNoLog):
			return nil, exit.Refused("%s is neither an archive nor a data directory", c.URL)
		case errors.Is(err, wal.ErrInUse):
			return nil, exit.Refused("%s is in use: copy it while the server is paused, and restore from the copy", c.URL)
		case errors.Is(err, replay.ErrSharded):
			return nil, exit.Refused("%s: %w", c.URL, err)
		}
		return result, err
	}, nil
}

func isSameDirectory(a, b string) bool {
	first, _ := os.Stat(a)
	second, _ := os.Stat(b)
	return os.SameFile(first, second)
}

// explain adds the choices to an error about the target.
func explain(err error) error {
	if errors.Is(err, context.Canceled) {
		return errors.New("interrupted")
	}
	refusal, ok := errors.AsType[*replay.TargetError](err)
	if !ok {
		return err
	}
	lines := []error{err}
	choices := refusal.Choices()
	for _, choice := range choices[max(0, len(choices)-exit.MaxTold):] {
		lines = append(lines, errors.New(choice))
	}
	return errors.Join(lines...)
}

func describe(r *replay.Result) string {
	return fmt.Sprintf("%s and %s of database %s, at position %d and time %s", textio.Plural(r.Items, "item", "items"),
		textio.Plural(r.Messages, "message", "messages"), r.Database, r.Position, archive.TimeText(r.Time))
}

func describeAge(r *replay.Result, now time.Time) string {
	if r.Time == 0 { // a data directory without any write
		return "the age of the restored state is unknown"
	}
	age := max(0, now.Sub(time.UnixMilli(r.Complete)))
	return fmt.Sprintf("the restored state is %v old", age.Round(time.Second))
}

// remarkOn prints the warnings, and what the backup lacks.
func remarkOn(out io.Writer, r *replay.Result) {
	warn := func(format string, args ...any) {
		fmt.Fprintln(out, "weensydb: warning:", textio.Line(fmt.Sprintf(format, args...)))
	}
	for _, warning := range r.Warnings {
		warn("%s", warning)
	}
	if r.Items == 0 && r.Messages == 0 {
		warn("the backup is empty")
	}
	if r.Expired > 0 {
		warn("%s expired since the target; --extend-ttl restores such items", textio.Plural(r.Expired, "item has", "items have"))
	}
	if r.Prepared > 0 {
		warn("%s dropped", textio.Plural(int64(r.Prepared), "open prepared transaction is", "open prepared transactions are"))
	}
	if r.FlushDue != 0 {
		warn("a delayed flush_all for %s is dropped", archive.TimeText(r.FlushDue))
	}
}
