package archiver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/archive/logstream"
	"weensydb/internal/chans"
	"weensydb/internal/textio"
)

// maxCause limits the cause of a gap in a header, in bytes.
const maxCause = 300

// begin finds the end of the server's database in the archive, and returns a session that continues from there
// or starts a new run.
func (a *Archiver) begin(ctx context.Context) (*session, error) {
	status, err := a.status(ctx)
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
	if tip != nil {
		if cause, err = findLoss(ctx, d, tip); err != nil {
			return nil, err
		}
	}
	if tip != nil && cause == "" {
		a.observe(tip)
		if cause, err = a.checkContinuity(ctx, tip); err != nil {
			return nil, err
		} else if cause == "" {
			a.Log.Info("continuing the archive", "database", d.Identity, "segment", last+1, "position", tip.Through)
			return a.newSession(d, tip.Next(), tip), nil
		}
	}
	start, err := a.tryWatch(ctx, d.Identity, nil)
	if err != nil {
		return nil, err
	}
	if cause == "" {
		a.Log.Info("starting the archive", "database", d.Identity, "position", start.Position)
	} else {
		a.Log.Warn("starting a new run; nothing can be restored between the previous one and the next base",
			"database", d.Identity, "run", last+1, "position", start.Position, "cause", cause)
	}
	first := archive.Header{
		Identity: d.Identity, Number: last + 1, Run: last + 1, Began: status.Clock, Cause: textio.Excerpt(cause, maxCause),
		After: start.Position, Through: start.Position, Proof: start.Proof,
	}
	return a.newSession(d, first, nil), nil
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
		return a.newest.Number, nil, "the archive has lost all segments", nil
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
		return "the archive has lost its newest base", nil
	}
	survey, err := d.Survey(ctx, nil)
	if err != nil {
		return "", err
	}
	hasBase := func(p archive.Period) bool { return p.Last.Number >= tip.Number && slices.Contains(p.Bases, tip.Base) }
	if slices.ContainsFunc(survey.Periods, hasBase) {
		return "", nil
	}
	return "the archive has lost a segment after its newest base", nil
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

// checkContinuity returns why the run of tip cannot continue, or "" if it can.
func (a *Archiver) checkContinuity(ctx context.Context, tip *archive.Header) (cause string, err error) {
	if a.gap.after == tip.Sum {
		return a.gap.cause, nil
	}
	if !slices.Equal(tip.Recipients, a.Recipients.Names()) {
		return "the recipients have changed", nil
	}
	_, err = a.tryWatch(ctx, tip.Identity, &logstream.Cursor{Position: tip.Through, Proof: tip.Proof})
	if errors.Is(err, logstream.ErrGap) {
		return err.Error(), nil
	}
	return "", err
}

// tryWatch returns the cursor at which a stream would start.
func (a *Archiver) tryWatch(ctx context.Context, identity string, after *logstream.Cursor) (logstream.Cursor, error) {
	c, err := a.dial(ctx)
	if err != nil {
		return logstream.Cursor{}, err
	}
	defer c.close()
	return c.Watch(identity, after)
}

const (
	standbyPoll = 5 * time.Second
	// takeOverAfter is how much longer than usual the active archiver may take to store a segment.
	takeOverAfter = 20 * time.Second
)

// standBy returns when the other archiver has stopped storing segments.
func (a *Archiver) standBy(ctx context.Context, d *archive.Database) {
	a.Log.Info("another archiver is active; standing by")
	a.update(func(s *State) { s.Standby = true })
	defer a.update(func(s *State) { s.Standby = false })
	var seen uint64
	var progress, caughtUp time.Time // when it last stored a segment, and when it last had nothing to store
	for poll := 0; chans.Sleep(ctx, standbyPoll); poll++ {
		last, err := d.Last(ctx)
		var tip *archive.Header
		if err == nil {
			tip, err = d.Header(ctx, last)
		}
		if archive.IsDamage(err) {
			return
		}
		if err != nil || last != seen { // the other archiver may have the same outage
			seen, progress, caughtUp = last, time.Now(), time.Now()
		}
		if err != nil {
			continue
		}
		a.observe(tip)
		if poll%int(time.Minute/standbyPoll) == 0 {
			a.readVerified(ctx, d)
		}
		status, err := a.status(ctx)
		if err == nil && status.Identity != d.Identity {
			return
		}
		if err != nil || status.Position == tip.Through {
			caughtUp = time.Now()
		}
		if time.Since(caughtUp) > a.Interval+takeOverAfter || time.Since(progress) > a.Interval+idleSeal+takeOverAfter {
			a.Log.Warn("the other archiver has stopped; taking over")
			return
		}
	}
}

func (a *Archiver) readVerified(ctx context.Context, d *archive.Database) {
	if t, err := d.Verified(ctx); err == nil && !t.IsZero() {
		a.update(func(s *State) { s.Verified = t.UnixMilli() })
	}
}
