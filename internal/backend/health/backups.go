package health

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"
)

const (
	// futureTolerance is how far the clocks of nodes may differ before a reported time is not believed.
	futureTolerance = time.Minute

	// backupGrace is how long after its start a node waits for its peers and the archiver to report.
	backupGrace = 10 * time.Second

	// saveStep is how far the archive must advance before that is saved, and the pause after a failed save.
	saveStep = time.Minute
)

// A BackupRecord says how far a database can be restored. It is not in the log, which would keep an idle
// archive busy. Instead each node merges the records of the others into its own. Times are Unix ms, or 0.
type BackupRecord struct {
	Since int64 `json:"since,omitempty"` // when a node first ran with a limit

	Verified int64 `json:"verified,omitempty"` // when the last backup was reported
	Taken    int64 `json:"taken,omitempty"`    // when that backup began

	Withdrawn int64 `json:"withdrawn,omitempty"` // when an archiver last withdrew what had been reported
	Archived  int64 `json:"archived,omitempty"`  // the newest restorable time that was reported since then
}

// merge gives the same result in any order.
func (r *BackupRecord) merge(other BackupRecord) {
	if other.Since != 0 {
		r.Since = min(cmp.Or(r.Since, other.Since), other.Since)
	}
	if other.Verified > r.Verified || other.Verified == r.Verified && other.Taken < r.Taken {
		r.Verified, r.Taken = other.Verified, other.Taken
	}
	if other.Withdrawn > r.Withdrawn || other.Withdrawn == r.Withdrawn && other.Archived > r.Archived {
		r.Withdrawn, r.Archived = other.Withdrawn, other.Archived
	}
}

// BackupConfig configures Backups. All fields but Saved are required.
type BackupConfig struct {
	Limit    time.Duration // of the age of the newest restorable moment; 0: none
	Identity uint64        // of the node's log
	Now      func() time.Time
	Logger   *slog.Logger

	// Save stores the record durably, if there is a Limit. Saved is what it stored before the start.
	Save  func([]byte) error
	Saved []byte
}

// savedRecord is the format of BackupConfig.Save. It does not apply to another database in the same directory.
type savedRecord struct {
	Identity uint64 `json:"identity"`
	BackupRecord
}

// Backups keeps a node's BackupRecord, and reports when it is too old. It is safe for concurrent use.
type Backups struct {
	config BackupConfig
	saved  BackupRecord // belongs to run
	began  time.Time    // of the first Check, which owns it

	mu     sync.Mutex // guards record
	record BackupRecord
}

// NewBackups returns Backups with the saved record. One that is invalid counts as none.
func NewBackups(c BackupConfig) *Backups {
	b := &Backups{config: c}
	var saved savedRecord
	if err := json.Unmarshal(c.Saved, &saved); err == nil && saved.Identity == c.Identity {
		b.saved, b.record = saved.BackupRecord, saved.BackupRecord
	}
	return b
}

// Limit returns BackupConfig.Limit, or 0 if b is nil.
func (b *Backups) Limit() time.Duration {
	if b == nil {
		return 0
	}
	return b.config.Limit
}

// Record returns what the node knows, for its peers.
func (b *Backups) Record() BackupRecord {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.record
}

// Merge adds what another node of the same database knows.
func (b *Backups) Merge(other BackupRecord) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.record.merge(other)
}

// NoteBackup records a verified backup that began some time ago.
func (b *Backups) NoteBackup(age time.Duration) {
	now := b.config.Now().UnixMilli()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.record.Verified = max(now, b.record.Verified+1) // also after a clock was set back
	b.record.Taken = now - age.Milliseconds()
}

// ErrFuture is the error of NoteArchive.
var ErrFuture = errors.New("the time is in the future")

// NoteArchive records the newest time that an archive can restore, in Unix ms. With 0, the earlier reports no longer count.
func (b *Backups) NoteArchive(restorable int64) error {
	now := b.config.Now().UnixMilli()
	if inFuture(restorable, now) {
		return ErrFuture
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	r := &b.record
	if restorable == 0 || inFuture(r.Archived, now) {
		r.Withdrawn, r.Archived = max(now, r.Withdrawn+1), 0
	}
	r.Archived = max(r.Archived, restorable) // a standby can be behind
	return nil
}

func inFuture(t, now int64) bool { return t > now+futureTolerance.Milliseconds() }

// Check returns the current conditions. lastBackup is counters.Log.LastBackup. Only one goroutine may call it.
func (b *Backups) Check(at time.Time, lastBackup int64) []Condition {
	limit, now := b.config.Limit, b.config.Now().UnixMilli()
	if b.began.IsZero() {
		b.began = at
	}
	// A backup through an older release has only the time of its verification.
	if unnoted := inFuture(lastBackup, b.Record().Verified); unnoted {
		b.Merge(BackupRecord{Verified: lastBackup, Taken: lastBackup})
	}
	if limit == 0 {
		return nil
	}
	b.Merge(BackupRecord{Since: now})
	if at.Sub(b.began) < min(limit, backupGrace) {
		return nil
	}
	r := b.Record()
	var newest int64
	for _, moment := range []int64{r.Taken, r.Archived} {
		if !inFuture(moment, now) {
			newest = max(newest, moment)
		}
	}
	age := time.UnixMilli(now).Sub(time.UnixMilli(cmp.Or(newest, r.Since)))
	if age <= limit {
		return nil
	}
	summary := "The newest moment that a backup or an archive can restore is %s old, and --max-backup-age is %s."
	if newest == 0 {
		summary = "No backup or archive is known after %s, and --max-backup-age is %s."
	}
	var f finding
	f.add(BackupOld, Warning, fmt.Sprintf(summary, durationText(roundUp(age)), durationText(limit)),
		"Run 'weensydb backup', and check the job that schedules it, or the log of 'weensydb archive run'.")
	return f
}

// roundUp shortens an age for people. It remains above the limit that it has exceeded.
func roundUp(age time.Duration) time.Duration {
	unit := time.Second
	if age > time.Hour {
		unit = time.Minute
	}
	return max(age, age.Truncate(unit)+unit) // the sum can overflow
}

// durationText omits the zeros at the end, as in "26h".
func durationText(d time.Duration) string {
	text := strings.Replace(d.String(), "m0s", "m", 1)
	return strings.Replace(text, "h0m", "h", 1)
}

// run saves the record when it has changed, until ctx ends.
func (b *Backups) run(ctx context.Context) {
	for pause, failed := time.Second, false; ctx.Err() == nil; {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
		err := b.save(ctx.Err() != nil)
		if err != nil && !failed {
			b.config.Logger.Warn("cannot store the age of the backups; it may be wrong after a restart", "err", err)
		}
		if pause, failed = time.Second, err != nil; failed {
			pause = saveStep
		}
	}
}

// save leaves out a small advance of the archive, unless it is the last call.
func (b *Backups) save(last bool) error {
	record := b.Record()
	advanced := b.saved
	advanced.Archived = record.Archived
	minor := advanced == record && record.Archived-b.saved.Archived < saveStep.Milliseconds()
	if record == b.saved || minor && !last {
		return nil
	}
	text, _ := json.Marshal(savedRecord{b.config.Identity, record}) // it has only numbers
	if err := b.config.Save(text); err != nil {
		return err
	}
	b.saved = record
	return nil
}
