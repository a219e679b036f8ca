package archive

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	"weensydb/internal/archive"
	"weensydb/internal/archive/replay"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/migrate"
	"weensydb/internal/cli/session"
)

// listJSON prints the changes that took effect, and says on standard error how complete they are.
func listJSON(ctx context.Context, s *session.Session, databases []*archive.Database, span timeSpan, prefix string) error {
	out := bufio.NewWriter(s.Stdout)
	problems := 0
	l := replay.Listing{Since: span.since, Until: span.until, Prefix: prefix}
	l.Visit = func(c *replay.Change) error { return migrate.WriteChange(out, c.Time, c.Position, c.Shard, &c.Effect) }
	l.Problem = func(err error) {
		problems++
		if problems <= exit.MaxTold {
			fmt.Fprintln(s.Stderr, "weensydb:", textio.Line(err.Error()))
		}
	}
	from, to, err := l.Run(ctx, databases)
	if errors.Is(err, replay.ErrAmbiguousDatabase) {
		return exit.Refused("--json %w; 'weensydb archive log' lists them", err)
	}
	if err = cmp.Or(err, out.Flush()); err != nil {
		return exit.Ended(explain(err))
	}
	covered := timeSpan{max(from, span.since), min(to, span.until)}
	if problems > 0 || covered.since > covered.until {
		return exit.Refused("the list may lack changes; the archive begins at %s and ends at %s",
			archive.TimeText(from), archive.TimeText(to))
	}
	if span.since != 0 && span.since < from {
		fmt.Fprintln(s.Stderr, "weensydb: warning: the archive begins after --since")
	}
	if span.until != math.MaxInt64 && span.until > to {
		fmt.Fprintln(s.Stderr, "weensydb: warning: the archive ends before --until")
	}
	fmt.Fprintf(s.Stderr, "weensydb: the list is complete from %s to %s\n",
		archive.TimeText(covered.since), archive.TimeText(covered.until))
	return nil
}
