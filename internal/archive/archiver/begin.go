package archiver

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/archive/logstream"
	"weensydb/internal/base/textio"
)

// maxCause limits the cause of a gap or a stall in a header, in bytes.
const maxCause = 300

// lossCause begins the cause of a run whose predecessor cannot be restored to its end.
const lossCause = "the archive has lost "

// begin finds the end of the server's database in the archive, and returns a session that continues from there
// or starts a new run.
func (a *Archiver) begin(ctx context.Context) (*session, error) {
	status, err := askOnce(ctx, a, a.askStatus)
	if err != nil {
		return nil, err
	}
	// The archive may have vanished since Run has prepared it and tested its Store.
	if err := archive.Ensure(ctx, a.Store); err != nil {
		return nil, err
	}
	d := &archive.Database{Store: a.Store, Identity: status.Identity}
	last, tip, cause, err := a.findEnd(ctx, d)
	if err != nil {
		return nil, err
	}
	var delay time.Duration
	if tip != nil {
		divergence, err := a.findDivergence(ctx, tip, status)
		if err != nil {
			return nil, err
		}
		loss, err := findLoss(ctx, d, tip)
		if err != nil {
			return nil, err
		}
		if loss == "" && divergence == "" {
			a.observe(tip)
		}
		delay = a.startDelay(tip, status, divergence != "")
		if cause = cmp.Or(loss, divergence, a.findBreak(tip)); cause == "" {
			return a.newSession(d, tip.Next(), tip, delay), nil
		}
	}
	endOfLog := func(c *connection) (logstream.Cursor, error) { return c.Watch(d.Identity, nil) }
	start, err := askOnce(ctx, a, endOfLog)
	if err != nil {
		return nil, err
	}
	first := archive.Header{
		Identity: d.Identity, Number: last + 1, Run: last + 1, Began: status.Clock, Cause: textio.Excerpt(cause, maxCause),
		After: start.Position, Through: start.Position, Proof: start.Proof,
	}
	return a.newSession(d, first, nil, delay), nil
}

// findEnd returns the number and the header of the last segment. Without a header, cause says why there is none,
// unless the archive is empty.
func (a *Archiver) findEnd(ctx context.Context, d *archive.Database) (last uint64, tip *archive.Header, cause string, err error) {
	if last, err = d.Last(ctx); err != nil {
		return 0, nil, "", err
	}
	if last > 0 {
		tip, err = d.Header(ctx, last)
		if err == nil {
			return last, tip, "", a.checkEncryption(tip)
		} else if !archive.IsDamage(err) {
			return 0, nil, "", err
		}
		cause = err.Error()
	}
	if last == 0 && a.newest != nil && a.newest.Identity == d.Identity {
		return a.newest.Number, nil, lossCause + "all segments", nil
	}
	newest, err := a.newestHeader(ctx)
	if err != nil || newest == nil {
		return last, nil, cause, err
	}
	if last == 0 {
		cause = "the server has a new database; the previous one was " + newest.Identity
	}
	return last, nil, cause, a.checkEncryption(newest)
}

// findLoss returns why tip cannot be restored from the base that it names, or "" if all objects for that exist.
func findLoss(ctx context.Context, d *archive.Database, tip *archive.Header) (cause string, err error) {
	if tip.Base == (archive.Base{}) {
		return "", nil
	}
	if err := d.CheckBase(ctx, tip.Base); archive.IsDamage(err) {
		return lossCause + "its newest base", nil
	}
	survey, err := d.Survey(ctx, nil)
	if err != nil {
		return "", err
	}
	hasBase := func(p archive.Period) bool { return p.Last.Number >= tip.Number && slices.Contains(p.Bases, tip.Base) }
	if slices.ContainsFunc(survey.Periods, hasBase) {
		return "", nil
	}
	return lossCause + "a segment after its newest base", nil
}

// newestHeader returns the most recent readable header of any database, or nil.
func (a *Archiver) newestHeader(ctx context.Context) (newest *archive.Header, err error) {
	identities, err := archive.Identities(ctx, a.Store)
	if err != nil {
		return nil, err
	}
	for _, identity := range identities {
		survey, err := (&archive.Database{Store: a.Store, Identity: identity}).Survey(ctx, nil)
		if err != nil {
			return nil, err
		}
		if n := len(survey.Periods); n > 0 {
			if h := survey.Periods[n-1].Last; newest == nil || h.Began > newest.Began {
				newest = h
			}
		}
	}
	return newest, nil
}

func (a *Archiver) checkEncryption(h *archive.Header) error {
	if h.Encrypted() && len(a.Recipients.Names()) == 0 && !a.NoEncryption {
		return fmt.Errorf("%w for %s", ErrEncrypted, strings.Join(h.Recipients, " and "))
	}
	return nil
}

// findBreak returns why this archiver cannot continue the run of tip, which has the history of its server, or "".
func (a *Archiver) findBreak(tip *archive.Header) string {
	switch {
	case a.gap.after == tip.Sum:
		return a.gap.cause
	case !slices.Equal(tip.Recipients, a.Recipients.Names()):
		return "the recipients have changed"
	}
	return ""
}

func (a *Archiver) readVerified(ctx context.Context, d *archive.Database) {
	if t, err := d.Verified(ctx); err == nil && !t.IsZero() {
		a.update(func(s *State) { s.Verified = t.UnixMilli() })
	}
}
