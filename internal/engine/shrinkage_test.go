package engine

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/config"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

// A shrinkingDB is a single node in virtual time, whose monotonic clock can also skip.
type shrinkingDB struct {
	*Local
	t       *testing.T
	disk    *sim.Disk
	memory  int64
	skipped atomic.Int64
}

func runShrinking(t *testing.T, name string, memory int64, test func(db *shrinkingDB)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			db := &shrinkingDB{t: t, disk: sim.NewDisk(1), memory: memory}
			testutil.Must(t, db.open())
			defer db.stop()
			test(db)
		})
	})
}

func (db *shrinkingDB) open() (err error) {
	c := testConfig()
	elapsed := c.Elapsed
	c.Memory, c.Elapsed = db.memory, func() time.Duration { return elapsed() + time.Duration(db.skipped.Load()) }
	db.Local, err = start(c, wal.Options{FS: db.disk, MinSegmentSize: 64 << 10, SegmentSize: db.memory / 128})
	return err
}

func (db *shrinkingDB) stop() {
	if db.Local != nil {
		db.Close() // it fails after a kill
		db.Local = nil
	}
}

func (db *shrinkingDB) kill() {
	db.disk = db.disk.Kill()
	db.stop()
}

func (db *shrinkingDB) restart() {
	db.stop()
	testutil.Must(db.t, db.open())
}

// each executes a request for each of so many long keys.
func (db *shrinkingDB) each(count int, req store.Request) {
	for i := range count {
		req.Key = fmt.Appendf(nil, "%0200d", i)
		testutil.Must(db.t, do(db.t.Context(), db.Calls, req))
	}
}

func (db *shrinkingDB) snapshot() { testutil.Must(db.t, db.TakeSnapshot(db.t.Context())) }

// skip lets the sweeper finish, and then d pass.
func (db *shrinkingDB) skip(d time.Duration) {
	time.Sleep(15 * time.Second)
	db.skipped.Add(int64(d))
	time.Sleep(2 * time.Second)
}

// snapshots returns the names of the snapshots on the disk.
func (db *shrinkingDB) snapshots() string {
	names, err := db.disk.List()
	testutil.Must(db.t, err)
	return strings.Join(slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".snap") }), " ")
}

func (db *shrinkingDB) wantSnapshots(when, want string) {
	db.t.Helper()
	if got := db.snapshots(); got != want {
		db.t.Fatalf("%s, the snapshots are %q, want %q", when, got, want)
	}
}

func TestShrinkingCausesNoSnapshotForAnHour(t *testing.T) {
	testutil.SoakOnly(t) // see TestDataThatFitsALowerLimitIsCompacted
	const count = 6000
	for name, shrink := range map[string]func(db *shrinkingDB){
		"flush":  func(db *shrinkingDB) { db.each(1, store.Request{Op: store.Flush}) },
		"delete": func(db *shrinkingDB) { db.each(count, store.Request{Op: store.Delete}) }, // its log is longer than four segments
	} {
		runShrinking(t, name, minMemory, func(db *shrinkingDB) {
			db.each(count, store.Request{Op: store.Set})
			db.snapshot()
			before, used := db.snapshots(), db.disk.Used()
			shrink(db)
			db.restart()
			db.wantSnapshots("after a stop at once", before)
			db.skip(59 * time.Minute)
			db.restart()
			db.skip(59 * time.Minute)
			db.wantSnapshots("within an hour of a restart", before)
			db.skip(time.Minute)
			if log := db.LogCounters(); log.SnapshotBytes+log.SinceSnapshot > 1000 || db.disk.Used() >= used+128<<10 {
				db.t.Fatalf("after an hour, the snapshot has %d bytes and the log %d", log.SnapshotBytes, log.SinceSnapshot)
			}
			after := db.snapshots()
			db.each(1, store.Request{Op: store.Set})
			db.skip(2 * time.Hour)
			db.wantSnapshots("without further shrinking", after)
		})
	}
	runShrinking(t, "the only copy is the log", 128<<20, func(db *shrinkingDB) {
		db.each(30, store.Request{Op: store.Set, Value: make([]byte, 100_000)})
		db.skip(0)
		db.each(30, store.Request{Op: store.Delete})
		db.stop()
		db.memory = minMemory // four segments are now less than the log
		db.restart()
		db.skip(59 * time.Minute)
		db.restart()
		db.wantSnapshots("within the hour", "")
	})
	runShrinking(t, "a second loss begins the hour again", 128<<20, func(db *shrinkingDB) {
		db.each(30, store.Request{Op: store.Set, Value: make([]byte, 100_000)})
		db.skip(0)
		db.each(20, store.Request{Op: store.Delete})
		db.skip(59 * time.Minute)
		db.each(1, store.Request{Op: store.Flush})
		db.skip(59 * time.Minute)
		db.wantSnapshots("within an hour of the flush", "")
	})
	runShrinking(t, "a small delete is no reason for one at a stop", minMemory, func(db *shrinkingDB) {
		db.each(1000, store.Request{Op: store.Set})
		db.snapshot()
		before := db.snapshots()
		db.each(100, store.Request{Op: store.Delete})
		db.restart()
		db.wantSnapshots("after a stop", before)
	})
	runShrinking(t, "a loss of less than half, when writes have made one due at a stop", 128<<20, func(db *shrinkingDB) {
		item := store.Request{Op: store.Set, Value: make([]byte, 100_000)}
		db.each(60, item)
		db.snapshot()
		before := db.snapshots()
		db.each(10, item)
		db.skip(0)
		db.each(15, store.Request{Op: store.Delete})
		db.restart()
		db.wantSnapshots("after a stop", before)
		db.restart()
		db.wantSnapshots("after a second stop", before)
	})
	runShrinking(t, "a recovery finds a peak in the middle of the log", 1<<30, func(db *shrinkingDB) {
		db.each(150, store.Request{Op: store.Set, Value: make([]byte, 100_000)})
		db.skip(0)
		db.each(60, store.Request{Op: store.Delete})
		db.restart()
		db.restart()
		db.wantSnapshots("after a second stop", "")
	})
	runShrinking(t, "new writes still cause one", minMemory, func(db *shrinkingDB) {
		db.each(10, store.Request{Op: store.Set, Value: make([]byte, 10_000)})
		db.each(1, store.Request{Op: store.Flush})
		db.skip(0)
		db.each(100, store.Request{Op: store.Set, Value: make([]byte, 10_000)})
		if db.skip(0); db.snapshots() == "" {
			db.t.Error("the log grows without a limit")
		}
	})
	runShrinking(t, "a stop keeps a log that had just made one due", minMemory, func(db *shrinkingDB) {
		db.each(100, store.Request{Op: store.Set, Value: make([]byte, 10_000)})
		db.each(1, store.Request{Op: store.Flush})
		db.restart()
		db.skip(59 * time.Minute)
		db.restart()
		db.wantSnapshots("within the hour", "")
	})
}

// The run ends before the first periodic check.
func TestStopAfterALossBoundsTheLog(t *testing.T) {
	testutil.SoakOnly(t)
	runShrinking(t, "flush", minMemory, func(db *shrinkingDB) {
		megabyte := func() { db.each(10, store.Request{Op: store.Set, Value: make([]byte, 100_000)}) }
		megabyte()
		db.each(1, store.Request{Op: store.Flush})
		for db.LogCounters().SinceSnapshot < mostSmallLog+2<<20 && db.snapshots() == "" {
			megabyte()
		}
		db.wantSnapshots("before the stop", "")
		if db.stop(); db.snapshots() == "" {
			db.t.Error("the log grows without a limit")
		}
	})
}

func TestStartNeedsMemoryOnlyForTheCurrentData(t *testing.T) {
	testutil.SoakOnly(t)
	const count, size, ttl = 82, 1 << 20, time.Minute
	runShrinking(t, "after a kill", 256<<20, func(db *shrinkingDB) {
		db.each(count, store.Request{Op: store.Set, Value: make([]byte, size-200), Expiry: time.Now().Add(ttl).UnixMilli()})
		db.snapshot()
		db.each(2, store.Request{Op: store.Set, Value: []byte("kept")})
		db.each(1, store.Request{Op: store.Delete})
		before := db.snapshots()
		db.kill()

		db.memory = minMemory
		if err := db.open(); !errors.Is(err, store.ErrMemory) {
			db.t.Fatalf("before the items have expired: %v", err)
		}
		time.Sleep(ttl)
		db.restart()
		if items := db.Stats().Items; items != 1 {
			db.t.Errorf("%d items", items)
		}
		db.restart()
		db.wantSnapshots("within the hour", before)
		if db.skip(time.Hour); db.LogCounters().SnapshotBytes > 1000 {
			db.t.Error("the old snapshot is kept")
		}
	})
}

// Deletes leave gaps in the pages, and compaction itself needs memory.
func TestDataThatFitsALowerLimitIsCompacted(t *testing.T) {
	testutil.Heavy(t)
	const count = 10_600
	for name, lower := range map[string]func(db *shrinkingDB){
		"at a start": func(db *shrinkingDB) {
			db.memory = minMemory
			db.restart()
		},
		"while it runs": func(db *shrinkingDB) {
			db.SetMemory(minMemory)
			db.skip(0)
		},
	} {
		runShrinking(t, name, 64<<20, func(db *shrinkingDB) {
			db.each(count, store.Request{Op: store.Set, Value: make([]byte, 1000)})
			for i := 0; i < count; i += 3 {
				testutil.Must(db.t, do(db.t.Context(), db.Calls, store.Request{Op: store.Delete, Key: fmt.Appendf(nil, "%0200d", i)}))
			}
			db.skip(0)
			if stats := db.Stats(); stats.Bytes <= config.ItemsMemory(minMemory, db.maxItemSize) {
				db.t.Fatalf("the pages take only %d bytes", stats.Bytes)
			}
			lower(db)
			testutil.Must(db.t, do(db.t.Context(), db.Calls, setRequest("new", make([]byte, 20_000))))
		})
	}
}

// Each recovery sees the same loss again, and begins the hour again.
func TestShortRunsDoNotExcuseAnEndlessLog(t *testing.T) {
	s := stateAt(usage{bytes: 10 << 20, items: 10})
	s.observe(usage{bytes: 1 << 20, items: 1}, 0)
	s.recovered = 4 * mostSmallLog
	if got := s.judge(0); !got.Recent || got.Log > 2*mostSmallLog {
		t.Errorf("%+v for a log of %d bytes", got, s.recovered)
	}
}

// With its old memory limit, a server may leave mostSmallLog of writes and the log of the deletes. That
// would make this test slow, so it only pretends to have recovered so much.
func TestLowerLimitExcusesTheLogOfDeletes(t *testing.T) {
	testutil.SoakOnly(t)
	const count = 8200
	for name, size := range map[string]int{"the peak fits": 1, "the peak overflows": 10_000} {
		runShrinking(t, name, 256<<20, func(db *shrinkingDB) {
			db.each(count, store.Request{Op: store.Set, Value: make([]byte, size)})
			db.snapshot()
			db.each(count, store.Request{Op: store.Delete})
			deletes := db.LogCounters().SinceSnapshot
			db.kill()
			db.memory = minMemory
			db.restart()

			db.NoteReplayed(mostSmallLog + deletes)
			if excused := db.Shrinkage().Log; excused < mostSmallLog+deletes {
				db.t.Errorf("%d bytes of log are excused, want %d", excused, mostSmallLog+deletes)
			}
		})
	}
}

func TestBackupKeepsTheFilesAfterALoss(t *testing.T) {
	runShrinking(t, "flush", minMemory, func(db *shrinkingDB) {
		db.each(100, store.Request{Op: store.Set})
		db.snapshot()
		before := db.snapshots()
		db.each(1, store.Request{Op: store.Flush})
		db.each(1, store.Request{Op: store.Set})

		var backup bytes.Buffer
		testutil.Must(db.t, db.Backup(db.t.Context(), &backup))
		db.wantSnapshots("after a backup", before)
		var items int64
		info, _, err := wal.ReadSnapshot(&backup, "backup", 1, func(block []byte) error {
			n, err := backend.CheckBlock(block)
			items += n
			return err
		})
		if err != nil || items != 1 || info.Position != db.table.Position() {
			db.t.Errorf("the backup has %d items at position %d (%v)", items, info.Position, err)
		}
		db.restart()
		db.wantSnapshots("after a backup and a stop", before)

		db.skip(time.Hour)
		if testutil.Must(db.t, db.Backup(db.t.Context(), &backup)); db.snapshots() == before {
			db.t.Error("an hour later, a backup takes no snapshot")
		}
	})
}
