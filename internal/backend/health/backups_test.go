package health

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/testutil"
)

// A backupNode is a server with a limit of one hour, in virtual time.
type backupNode struct {
	*Backups
	t          *testing.T
	stop       func()
	identity   uint64
	lastBackup atomic.Int64
	skew       atomic.Int64 // of its clock
	full       atomic.Bool  // its disk
	saves      atomic.Int64 // attempts
	file       []byte       // belongs to the Monitor while that runs
	monitor    *Monitor
}

func withBackupNode(t *testing.T, test func(n *backupNode)) {
	synctest.Test(t, func(t *testing.T) {
		n := &backupNode{t: t, identity: 1}
		n.start()
		defer func() { n.stop() }()
		test(n)
	})
}

func (n *backupNode) start() {
	logger := slog.New(slog.DiscardHandler)
	n.Backups = NewBackups(BackupConfig{Limit: time.Hour, Identity: n.identity, Now: n.now, Logger: logger, Save: n.store, Saved: n.file})
	n.monitor = NewMonitor(logger, func(now time.Time) []Condition { return n.Check(now, n.lastBackup.Load()) })
	n.monitor.Backups = n.Backups
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { n.monitor.Run(ctx) })
	n.stop = func() { cancel(); running.Wait() }
}

func (n *backupNode) now() time.Time { return time.Now().Add(time.Duration(n.skew.Load())) }

func (n *backupNode) store(data []byte) error {
	if n.saves.Add(1); n.full.Load() {
		return errors.New("the disk is full")
	}
	n.file = data
	return nil
}

// crash restarts the node without its last save.
func (n *backupNode) crash() {
	full := n.full.Swap(true)
	n.stop()
	n.full.Store(full)
	n.start()
}

func (n *backupNode) archive(age time.Duration) {
	n.t.Helper()
	testutil.Must(n.t, n.NoteArchive(n.now().Add(-age).UnixMilli()))
}

// after waits, and then wants a warning with a text, or none for "".
func (n *backupNode) after(d time.Duration, want string) {
	n.t.Helper()
	synctest.Sleep(d)
	got := n.monitor.Report().Conditions
	if want == "" && len(got) > 0 || want != "" && (len(got) != 1 || !strings.Contains(got[0].Summary, want)) {
		n.t.Fatalf("at %v: got %+v, want %q", time.Now(), got, want)
	}
}

const soon = 5 * time.Second // a condition has ended by then

func TestBackupAge(t *testing.T) {
	withBackupNode(t, func(n *backupNode) {
		n.after(59*time.Minute, "")
		n.after(2*time.Minute, "No backup or archive is known after 1h1m, and --max-backup-age is 1h.")
		n.NoteBackup(40 * time.Minute)
		n.lastBackup.Store(n.now().UnixMilli() + 20)
		n.after(19*time.Minute, "")
		n.after(90*time.Second, "is 1h1m old, and --max-backup-age is 1h.")

		n.archive(time.Minute)
		n.archive(2 * time.Hour) // by a standby
		n.after(58*time.Minute, "")
		testutil.Must(n.t, n.NoteArchive(0))
		n.after(time.Second, "is 1h59m old")
		n.archive(30 * time.Minute)
		n.after(soon, "")
		n.after(time.Hour, "is 1h31m old")

		n.lastBackup.Store(n.now().UnixMilli()) // through an older node
		n.after(59*time.Minute, "")
		n.after(2*time.Minute, " old")
	})
}

func TestBackupAgeOutlastsRestarts(t *testing.T) {
	withBackupNode(t, func(n *backupNode) {
		restartFor := func(d time.Duration) {
			for range d / (10 * time.Minute) {
				n.after(10*time.Minute-time.Second, "")
				n.crash()
			}
		}
		restartFor(time.Hour)
		n.after(time.Minute, "No backup")
		n.saves.Store(0)
		for range 3600 {
			n.archive(0)
			time.Sleep(time.Second)
		}
		if saves := n.saves.Load(); saves > 61 {
			t.Errorf("%d saves in an hour", saves)
		}
		restartFor(50 * time.Minute)
		n.after(11*time.Minute, " old")
		n.crash()
		n.after(backupGrace-time.Second, "")
		n.after(soon, " old")

		n.archive(0)
		n.after(soon, "")
		testutil.Must(n.t, n.NoteArchive(0))
		n.after(soon, "No backup")
		n.crash()
		n.after(time.Minute, "No backup")

		n.archive(0)
		n.stop()
		n.identity++
		if n.start(); n.Record().Archived != 0 {
			t.Error("another database has taken over the record")
		}
	})
}

func TestBackupAgeOnFullDisk(t *testing.T) {
	withBackupNode(t, func(n *backupNode) {
		n.full.Store(true)
		n.after(2*time.Hour, "No backup")
		n.archive(0)
		n.after(soon, "")
		if saves := n.saves.Load(); saves > 122 {
			t.Errorf("%d attempts to save in two hours", saves)
		}
		n.full.Store(false)
		time.Sleep(2 * saveStep)
		if n.crash(); n.Record().Archived == 0 {
			t.Error("the record was not saved once there was space")
		}
	})
}

func TestBackupAgeWithWrongClocks(t *testing.T) {
	withBackupNode(t, func(n *backupNode) {
		n.after(2*time.Hour, "No backup")
		for _, future := range []int64{n.now().Add(2 * time.Minute).UnixMilli(), math.MaxInt64} {
			if err := n.NoteArchive(future); err != ErrFuture {
				t.Errorf("a report of the time %d: got %v, want ErrFuture", future, err)
			}
		}
		for _, report := range []func(time.Duration){n.archive, n.NoteBackup} {
			n.skew.Store(int64(1000 * time.Hour))
			report(0)
			n.after(soon, "")
			peer := n.Record()
			n.skew.Store(0)
			n.after(soon, "--max-backup-age")
			report(0)
			n.Merge(peer)
			n.after(soon, "")
			n.after(time.Hour, " old")
		}
	})
}

func TestRecordsMergeInAnyOrder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		records := make([]BackupRecord, 4)
		for i := range records {
			records[i] = BackupRecord{random.Int64N(3), 1 + random.Int64N(3), random.Int64N(3), random.Int64N(3), random.Int64N(3)}
		}
		var forward, shuffled BackupRecord
		for i, j := range random.Perm(len(records)) {
			forward.merge(records[i])
			shuffled.merge(records[j])
		}
		if forward != shuffled {
			t.Fatalf("%v give both %v and %v", records, forward, shuffled)
		}
	}
}

func TestBackupMutants(t *testing.T) {
	mutant := func(name, test, old, new string) testutil.Mutant {
		return testutil.Mutant{Name: name, Test: test, File: "backups.go", Old: old, New: new}
	}
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		mutant("a backup counts from its verification", "TestBackupAge",
			"b.record.Taken = now", "if active { age = 0 }; b.record.Taken = now"),
		mutant("the time of a verification replaces that of its backup", "TestBackupAge",
			"; unnoted {", "; unnoted || active {"),
		mutant("a report cannot be taken back", "TestBackupAge",
			"if restorable == 0 ||", "if restorable == 0 && !active ||"),
		mutant("a standby sets the time back", "TestBackupAge",
			"r.Archived = max(r.Archived, restorable)", "if active { r.Archived = 0 }; r.Archived = max(r.Archived, restorable)"),
		mutant("a restart forgets the record", "TestBackupAgeOutlastsRestarts",
			"err == nil && saved.Identity == c.Identity {", "err == nil && saved.Identity == c.Identity && !active {"),
		mutant("each report is saved", "TestBackupAgeOutlastsRestarts",
			"minor && !last {", "minor && !last && !active {"),
		mutant("a time in the future counts", "TestBackupAgeWithWrongClocks",
			"if !inFuture(moment, now) {", "if !inFuture(moment, now) || active {"),
		mutant("a time in the future hides later reports", "TestBackupAgeWithWrongClocks",
			"inFuture(r.Archived, now) {", "inFuture(r.Archived, now) && !active {"),
	})
}
