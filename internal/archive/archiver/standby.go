package archiver

import (
	"context"
	"errors"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/archive/logstream"
	"weensydb/internal/base/chans"
	"weensydb/internal/storage/store"
)

// A server on a copy of a directory has the identity of the original, and its history up to the copy. If both
// have an archiver for the same archive, three rules protect the one that came first:
//
//  1. An archiver reports a time as restorable, or continues a run, only if the newest header has the history
//     of its own server (findDivergence).
//  2. The newest header is a lease. Unless it is from the same server process, another archiver stores nothing
//     until the next segment is overdue (startDelay, remainingLease).
//  3. An archiver that has seen another history advance is in conflict. It does not take over even if the
//     other one stops, because it cannot know which of them is the copy. A restart ends the conflict.

// clockTolerance is how far a leader's clock may be behind that of its predecessor.
const clockTolerance = 2 * time.Second

// findDivergence returns why the server's history is not known to be that of tip, or "" if it is.
func (a *Archiver) findDivergence(ctx context.Context, tip *archive.Header, status logstream.Status) (string, error) {
	c, err := a.dial(ctx)
	if err != nil {
		return "", err
	}
	defer c.close()
	_, err = c.Watch(tip.Identity, &logstream.Cursor{Position: tip.Through, Proof: tip.Proof})
	// The log has all records of tip. If tip came from an idle copy, the log has further records before tip's mark.
	var next logstream.Page
	if err == nil && status.Position > tip.Through && !isFrom(tip, status) {
		next, err = c.Next()
	}
	if errors.Is(err, logstream.ErrGap) {
		return err.Error(), nil
	}
	for _, r := range next.Records {
		record, err := store.ParseRecord(r.Data)
		if err == nil && record.Now < tip.Complete.Time-clockTolerance.Milliseconds() {
			return "the archive lacks writes from before its newest time, so it has another history, or a clock was set back", nil
		}
	}
	return "", err
}

// isFrom reports whether the server process that has answered with status has also given tip its mark.
func isFrom(tip *archive.Header, status logstream.Status) bool {
	return tip.Instance != 0 && tip.Instance == status.Instance
}

// takeOverAfter is how much longer than usual the active archiver may take to store a segment.
const takeOverAfter = 20 * time.Second

// remainingLease returns the time for which the archiver of tip may still be active without storing a segment.
func (a *Archiver) remainingLease(tip *archive.Header, status logstream.Status, diverged bool) time.Duration {
	if tip.Stopped || tip.Stalled != "" && !diverged {
		return 0
	}
	lease := max(a.Interval, time.Duration(tip.Interval)*time.Millisecond) + takeOverAfter
	if diverged { // the mark of a live archiver can be old, if it lags or its server's clock is slow
		return lease + idleSeal
	}
	if idle := tip.Puts+tip.Deletes == 0; idle {
		lease += idleSeal
	}
	now := min(status.Clock, a.Now().UnixMilli()) // one clock that is ahead does not end the lease
	age := time.UnixMilli(now).Sub(time.UnixMilli(tip.Complete.Time))
	return lease - min(max(age, 0), lease)
}

// startDelay returns how long a new session leaves the next segment to the archiver of tip.
func (a *Archiver) startDelay(tip *archive.Header, status logstream.Status, diverged bool) time.Duration {
	isFree := tip.Sum == a.unleased || isFrom(tip, status)
	if isFree || tip.Instance == 0 && !diverged { // 0.5.0 records no instance
		return 0
	}
	return a.remainingLease(tip, status, diverged)
}

// awaitTurn waits for the delay of the session, during which the buffer fills.
func (s *session) awaitTurn(ctx context.Context) error {
	if s.delay == 0 {
		return nil
	}
	s.Log.Info("the archive was recently written for another server process; waiting to see if its archiver is active",
		"for", s.delay.Round(time.Second))
	s.update(func(s *State) { s.Standby = true })
	defer s.update(func(s *State) { s.Standby = false })
	return awaitSilence(ctx, s.database, s.first.Number, s.delay)
}

const (
	probePause = 10 * time.Second // between two reads of the segment that is due
	listPause  = 30 * time.Second // between two listings, which cost ten times as much
)

// awaitSilence returns nil if segment n is still absent after a time, and archive.ErrOtherWriter if it appears.
func awaitSilence(ctx context.Context, d *archive.Database, n uint64, wait time.Duration) error {
	for end := time.Now().Add(wait); chans.Sleep(ctx, min(probePause, time.Until(end))); {
		_, err := d.Header(ctx, n)
		switch {
		case err == nil:
			return archive.ErrOtherWriter
		case !archive.IsDamage(err): // the other archiver may have the same outage
			end = time.Now().Add(max(takeOverAfter, time.Until(end)))
		case !time.Now().Before(end):
			return nil
		}
	}
	return ctx.Err()
}

// A standby follows the segments of another archiver.
type standby struct {
	*Archiver
	database *archive.Database
	last     uint64 // the number of the newest known segment, or 0
	diverged bool   // that segment has another history than the server
	reported time.Time
}

// standBy returns when the other archiver has stopped storing segments, or when its run or database is gone.
func (a *Archiver) standBy(ctx context.Context, d *archive.Database) {
	a.Log.Info("another archiver is active; standing by")
	a.update(func(s *State) { s.Standby, s.Failures.Retention = true, 0 })
	defer a.update(func(s *State) { s.Standby, s.Conflict = false, false })
	s := &standby{Archiver: a, database: d}
	retry := retrier{log: a.Log, message: "cannot compare the archive with the server"}
	for next := time.Now(); chans.Sleep(ctx, time.Until(next)); {
		next = time.Now().Add(listPause)
		switch err := s.watch(ctx); {
		case err == nil:
			a.Log.Warn("the other archiver has stopped; taking over")
			return
		case archive.IsDamage(err) || errors.Is(err, errOtherDatabase):
			return
		case !errors.Is(err, archive.ErrOtherWriter):
			retry.fail(ctx, err)
		}
	}
}

// watch compares the newest header with the server, and returns nil if no segment follows it within its lease.
func (s *standby) watch(ctx context.Context) error {
	tip, err := s.readTip(ctx)
	if err != nil {
		return err
	}
	status, err := askOnce(ctx, s.Archiver, s.askStatus)
	if err != nil {
		return err
	}
	if status.Identity != s.database.Identity {
		return errOtherDatabase
	}
	divergence, err := s.findDivergence(ctx, tip, status)
	if err != nil {
		return err
	}
	diverged := divergence != ""
	// An archiver of the same process can be so far behind that the server no longer has its records.
	advanced := s.diverged && tip.Number > s.last && !isFrom(tip, status)
	conflict := diverged && (advanced || s.State().Conflict)
	s.last, s.diverged = tip.Number, diverged
	s.update(func(s *State) { s.Conflict = conflict })
	if conflict {
		s.reportConflict(divergence)
		return archive.ErrOtherWriter
	}
	if !diverged {
		s.observe(tip)
		s.readVerified(ctx, s.database)
	}
	// The mark of an archiver that is catching up is old, and one that has stopped may be restarting.
	wait := max(s.remainingLease(tip, status, diverged), probePause)
	if err := awaitSilence(ctx, s.database, tip.Number+1, wait); err != nil {
		return err
	}
	s.unleased = tip.Sum
	return nil
}

func (s *standby) readTip(ctx context.Context) (*archive.Header, error) {
	var last uint64
	var err error
	if s.last == 0 {
		last, err = s.database.Last(ctx)
	} else {
		last, err = s.database.LastAfter(ctx, s.last)
	}
	if err != nil {
		return nil, err
	}
	return s.database.Header(ctx, last)
}

func (s *standby) reportConflict(divergence string) {
	if time.Since(s.reported) < time.Minute {
		return
	}
	s.reported = time.Now()
	s.Log.Error("this server is not being archived, because a copy of its database uses the same archive; "+
		"give the copy's archiver another archive, and then restart the archiver of the original", "difference", divergence)
}
