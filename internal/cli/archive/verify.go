package archive

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/archive/replay"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/session"
)

// VerifyCommand tests that an archive can be restored.
type VerifyCommand struct {
	Location
	Database string `env:"-" placeholder:"ID" help:"The only database to verify. Default: all."`
	Reading
}

// Help returns the detailed help text.
func (*VerifyCommand) Help() string {
	return `Reads every object from the oldest base on, replays the log from each base to the next, and compares the result with that base. It also replays from the last base of each run to the end, and says that it had nothing to compare that part with. Damage and differences are failures, and so is an archive without a base. If any replay was compared, the time of the success is stored in the archive, where the archiver finds it for its metrics.

Without the key of an encrypted archive, it checks only the checksums and the order of the objects, and stores no time.

Items beyond --memory go to a temporary file in the system's directory for those (TMPDIR).`
}

// Run executes the command.
func (c *VerifyCommand) Run(s *session.Session) error {
	resources, err := c.resources()
	if err != nil {
		return err
	}
	ctx, stop := interruptible()
	defer stop()
	databases, err := c.databases(ctx, c.Database, c.KeyFile)
	if err != nil {
		return err
	}
	var failures []error
	for _, d := range databases {
		err := verify(ctx, s, d, resources)
		if ctx.Err() != nil {
			return explain(ctx.Err())
		}
		if errors.Is(err, replay.ErrNoBase) && len(databases) > 1 {
			err = fmt.Errorf("%w; if it is no longer in use, select the current one with --database, "+
				"or delete this one with 'weensydb archive forget'", err)
		}
		if err != nil {
			failures = append(failures, fmt.Errorf("database %s: %w", d.Identity, err))
		}
	}
	return errors.Join(failures...)
}

func verify(ctx context.Context, s *session.Session, d *archive.Database, resources replay.Resources) error {
	bar := newSteps(s.Stderr)
	resources.Progress = bar.show
	v, err := replay.Verify(ctx, d, resources)
	bar.end()
	if err != nil {
		return err
	}
	objects := fmt.Sprintf("%s and %s, with %s", textio.Plural(v.Bases, "base", "bases"),
		textio.Plural(v.Segments, "segment", "segments"), textio.Plural(v.Gaps, "gap", "gaps"))
	if v.LacksKey {
		const format = "database %s: only checksums were checked, of %s; give --key-file to test a restore"
		return s.Say(fmt.Sprintf(format, d.Identity, objects), nil)
	}
	lines := []string{fmt.Sprintf("verified %s; %s matched the next base", objects, textio.Plural(v.Compared, "replay", "replays"))}
	for _, end := range v.Uncompared {
		lines = append(lines, describeUncompared(end))
	}
	if v.Compared == 0 {
		lines = append(lines, "the time of this verification is not stored, because nothing was compared")
	} else if err := d.SetVerified(ctx, time.Now()); err != nil {
		fmt.Fprintln(s.Stderr, "weensydb: warning: the time of this verification was not stored:", textio.Line(err.Error()))
	}
	return s.Say(fmt.Sprintf("database %s: %s", d.Identity, strings.Join(lines, "\n  ")), nil)
}

func describeUncompared(end replay.Uncompared) string {
	switch end.Bases {
	case 0:
		return fmt.Sprintf("not compared: run %d has no base and cannot be restored; only its checksums were checked", end.Run)
	case 1:
		return fmt.Sprintf("not compared: run %d has only one base; it was replayed from position %d to %d",
			end.Run, end.After, end.Through)
	}
	return fmt.Sprintf("not compared: the log after the last base of run %d; it was replayed from position %d to %d",
		end.Run, end.After, end.Through)
}
