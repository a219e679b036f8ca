package archive

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
)

// LogCommand shows the history in an archive.
type LogCommand struct {
	Location
	Since    string   `placeholder:"T" env:"-" help:"Show nothing before this time, such as '2030-01-02 14:07' or '10m ago'."`
	Until    string   `placeholder:"T" env:"-" help:"Show nothing after this time."`
	Prefix   *string  `placeholder:"P" env:"-" help:"Instead of the summary, list the changes of the keys with this prefix, in the order of their times."`
	JSON     bool     `name:"json" env:"-" help:"With --prefix, print one JSON object per change, with its whole value, in the order of the log."`
	Database string   `placeholder:"ID" env:"-" help:"Show only the database with this identity."`
	KeyFile  []string `placeholder:"F" sep:"none" env:"-" help:"File with a private key of age. Only --prefix needs one."`
}

// Help returns the detailed help text.
func (*LogCommand) Help() string {
	return `For each database, it shows the periods that can be restored and the gaps between them, and the shards, size and settings that a new cluster needs. Each flush and each burst of deletes follows, with the command that restores the moment before it, and then the writes and deletes per minute. A burst is a segment with ten times the usual number of deletes, plus at least 100. Evictions count as deletes. Messages are in the archive, but this command does not count them or show a purge.

It reads only the headers of the segments. 'weensydb archive verify' checks the rest.

With --prefix and --json, each line has time, position and kind: put, delete, touch or flush. A put has the fields of an export, and 'weensydb import' accepts it. The changes of each key are in the order in which they took effect, and a transaction appears only if it commits. A touch is a put, unless the archive lacks its value. The values of touched items go to a temporary file in TMPDIR. Expiry is not a change. Like a restore, this reads the last base before --since and the log after it. Standard error says up to which time the list is complete. If the range has a gap or damage, the exit code is 1. A range that only extends beyond the archive causes a warning.`
}

// Run executes the command.
func (c *LogCommand) Run(s *session.Session) (err error) {
	if c.JSON && c.Prefix == nil {
		return exit.Misused("--json needs --prefix; --prefix '' selects all keys")
	}
	span := timeSpan{0, math.MaxInt64}
	if c.Since != "" {
		if span.since, err = parseTime(s, "--since", c.Since); err != nil {
			return err
		}
	}
	if c.Until != "" {
		if span.until, err = parseTime(s, "--until", c.Until); err != nil {
			return err
		}
	}
	if span.since > span.until {
		return exit.Misused("--since is after --until")
	}
	ctx, stop := interruptible()
	defer stop()
	databases, err := c.databases(ctx, c.Database, c.KeyFile)
	if errors.Is(err, archive.ErrNoArchive) {
		return fmt.Errorf("%w; for a copy of a data directory, 'weensydb inspect --records' lists the changes", err)
	} else if err != nil {
		return err
	}
	if c.JSON {
		return listJSON(ctx, s, databases, span, *c.Prefix)
	}
	out := bufio.NewWriter(s.Stdout)
	for i, d := range databases {
		if i > 0 {
			fmt.Fprintln(out)
		}
		if c.Prefix != nil {
			err = listChanges(ctx, out, d, span, *c.Prefix)
		} else {
			err = c.summarize(ctx, s, out, d, span, len(databases) > 1 || c.Database != "")
		}
		if err = cmp.Or(err, out.Flush()); err != nil {
			return exit.Ended(err)
		}
	}
	return nil
}

// A timeSpan is in Unix milliseconds, and includes its ends.
type timeSpan struct{ since, until int64 }

func (t timeSpan) covers(ms int64) bool { return ms >= t.since && ms <= t.until }

// summarize prints one database. named says that a restore must name it.
func (c *LogCommand) summarize(ctx context.Context, s *session.Session, out io.Writer, d *archive.Database, span timeSpan, named bool) error {
	t := &timeline{timeSpan: span}
	bar := newSteps(s.Stderr)
	var segments int64
	var needs setup
	survey, err := d.Survey(ctx, func(h *archive.Header) {
		t.add(h)
		needs.add(h)
		if segments++; segments%archive.IndexSize == 0 {
			bar.show("reading headers", segments, -1)
		}
	})
	bar.end()
	if err != nil {
		return err
	}
	t.end()
	verified, err := d.Verified(ctx)
	if err != nil {
		return err
	}
	status := "never verified"
	if !verified.IsZero() {
		status = "verified " + archive.TimeText(verified.UnixMilli())
	}
	fmt.Fprintf(out, "Database %s: %s, %s\n", d.Identity, textio.Plural(segments, "segment", "segments"), status)
	printPeriods(out, survey)
	needs.print(out)
	for i, e := range t.events {
		if i == firstEvents && t.omitted > 0 {
			fmt.Fprintf(out, "\n%d further events are omitted; select them with --since and --until.\n", t.omitted)
		}
		fmt.Fprintf(out, "\n%s  %s\n", archive.TimeText(e.time), e.text())
		if e.kind != resetEvent {
			fmt.Fprintf(out, "  %s\n", c.adviseRestore(d, survey, e, named))
		}
	}
	printMinutes(out, t.minutes, c.Since != "")
	return nil
}

func printPeriods(out io.Writer, survey *archive.Survey) {
	for i, p := range survey.Periods {
		if p.First.Cause != "" && (i == 0 || survey.Periods[i-1].Last.Run != p.First.Run) {
			fmt.Fprintf(out, "  run %d began at %s: %s\n", p.First.Run, archive.TimeText(p.First.Began), textio.Line(p.First.Cause))
		}
		if len(p.Bases) == 0 {
			fmt.Fprintf(out, "  not restorable: run %d has no base for the log until %s\n", p.First.Run, archive.TimeText(p.Last.Complete.Time))
			continue
		}
		base := p.Bases[0]
		fmt.Fprintf(out, "  restorable from %s to %s (run %d, positions %d to %d, %s",
			archive.TimeText(max(base.Time, base.Began)), archive.TimeText(p.Last.Complete.Time),
			p.First.Run, base.Position, p.Last.Through, textio.Plural(int64(len(p.Bases)), "base", "bases"))
		if p.Last.Encrypted() {
			fmt.Fprint(out, ", encrypted")
		}
		fmt.Fprintln(out, ")")
	}
	if n := len(survey.Periods); n > 0 && survey.Periods[n-1].Last.Stalled != "" {
		fmt.Fprintf(out, "  stalled: the server cannot deliver its log: %s\n", textio.Line(survey.Periods[n-1].Last.Stalled))
	}
	for _, damage := range survey.Damage {
		fmt.Fprintf(out, "  damage: %s\n", textio.Line(damage.Error()))
	}
}

func (e *event) text() string {
	switch e.kind {
	case burstEvent:
		return fmt.Sprintf("burst of %d deletes", e.count)
	case resetEvent:
		return fmt.Sprintf("the clock went back from %s at position %d; times in between are ambiguous", archive.TimeText(e.from), e.before+1)
	}
	text := fmt.Sprint("flush_all at position ", e.before+1)
	if e.count > 0 {
		text += fmt.Sprintf(", and %d more soon after", e.count)
	}
	return text
}

// target returns the flag of a restore for the moment before e, which is in p, and a line with a warning or "".
func (e *event) target(p archive.Period) (flag []string, warning string) {
	restorable := timeSpan{p.Bases[0].Time, p.Last.Complete.Time}
	if e.byTime && restorable.covers(e.time-1) {
		return []string{"--time", archive.TimeText(e.time - 1)}, ""
	}
	if e.byTime {
		warning = "\n  the archive does not cover this time, and the position can lack earlier writes on other shards"
	}
	return []string{"--position", strconv.FormatUint(e.before, 10)}, warning
}

// adviseRestore returns the command that restores the moment before an event, or says that there is none.
func (c *LogCommand) adviseRestore(d *archive.Database, survey *archive.Survey, e event, named bool) string {
	i := slices.IndexFunc(survey.Periods, func(p archive.Period) bool {
		return p.First.Run == e.run && len(p.Bases) > 0 && p.Bases[0].Position <= e.before && e.before <= p.Last.Through
	})
	if i < 0 {
		return "the moment before cannot be restored: its run has no earlier base"
	}
	words := []string{"weensydb", "archive", "restore", c.URL, "before.backup"}
	target, warning := e.target(survey.Periods[i])
	words = append(words, target...)
	if len(survey.Periods) > 1 {
		words = append(words, "--run", strconv.FormatUint(e.run, 10))
	}
	if named {
		words = append(words, "--database", d.Identity)
	}
	words = append(words, c.flags()...)
	if survey.Periods[i].Last.Encrypted() && len(c.KeyFile) == 0 {
		words = append(words, "--key-file", "KEY_FILE")
	}
	for _, name := range c.KeyFile {
		words = append(words, "--key-file", name)
	}
	return textio.Line(textio.ShellJoin(words...)) + warning
}

// recentMinutes limits the table of a log without --since.
const recentMinutes = 30

func printMinutes(out io.Writer, minutes []minute, all bool) {
	if len(minutes) == 0 {
		return
	}
	fmt.Fprintf(out, "\n%-22s %12s %12s\n", "MINUTE", "WRITES", "DELETES")
	if omitted := len(minutes) - recentMinutes; omitted > 0 && !all {
		fmt.Fprintf(out, "(--since shows the %d earlier minutes with changes)\n", omitted)
		minutes = minutes[omitted:]
	}
	for _, m := range minutes {
		fmt.Fprintf(out, "%-22s %12d %12d\n", time.UnixMilli(m.start).Format("2006-01-02T15:04Z07:00"), m.puts, m.deletes)
	}
}
