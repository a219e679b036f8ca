package weensydb

import (
	"bytes"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/sim"
	"weensydb/stable"
	"weensydb/store"
)

const decade = 10 * 365 * 24 * time.Hour

// A simDB is a database on a simulated disk, in virtual time, whose wall clock can
// be stepped.
type simDB struct {
	*DB
	t      *testing.T
	disk   *sim.Disk
	cache  bool
	offset atomic.Int64
	lines  bytes.Buffer
}

func withSimDB(t *testing.T, cache bool, test func(s *simDB)) {
	synctest.Test(t, func(t *testing.T) {
		s := &simDB{t: t, disk: sim.NewDisk(1), cache: cache}
		s.open()
		defer func() { s.Close() }()
		test(s)
	})
}

func (s *simDB) ok(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *simDB) now() time.Time       { return time.Now().Add(time.Duration(s.offset.Load())) }
func (s *simDB) step(d time.Duration) { s.offset.Add(int64(d)) }

func (s *simDB) open() {
	var err error
	s.DB, err = Open(Config{
		fs: s.disk, Cache: s.cache, Memory: MinMemory, MaxItemSize: 128 << 10, SegmentSize: 1 << 20,
		Now: s.now, Logger: slog.New(slog.NewTextHandler(&s.lines, nil)),
	})
	s.ok(err)
}

func (s *simDB) stop() { s.ok(s.Close()) }

func (s *simDB) crash() {
	s.disk = s.disk.Crash()
	s.Close()
}

// restore moves the data to a new disk, through a backup.
func (s *simDB) restore() {
	var b bytes.Buffer
	s.ok(s.Backup(s.t.Context(), &b))
	s.stop()
	s.disk = sim.NewDisk(1)
	_, err := stable.RestoreTo(stable.RestoreOptions{FS: s.disk}, &b)
	s.ok(err)
}

func (s *simDB) set(key string, ttl time.Duration) { s.ok(s.Set(s.t.Context(), key, nil, TTL(ttl))) }

func (s *simDB) flushIn(d time.Duration) {
	var res store.Result
	s.engine.Execute(&store.Request{Op: store.Flush, Expiry: s.engine.Now() + d.Milliseconds()}, &res, nil)
	s.ok(outcome[res.Status])
}

func (s *simDB) wantKeys(want ...string) {
	s.t.Helper()
	var keys []string
	for item, err := range s.All(s.t.Context(), "") {
		s.ok(err)
		keys = append(keys, item.Key)
	}
	if slices.Sort(keys); !slices.Equal(keys, want) {
		s.t.Fatalf("keys are %q, want %q", keys, want)
	}
}

func (s *simDB) wantResets(want int) {
	s.t.Helper()
	s.stop()
	if got := strings.Count(s.lines.String(), "clock was set back"); got != want {
		s.t.Errorf("%d resets were logged, want %d:\n%s", got, want, &s.lines)
	}
}

func TestClockCorrected(t *testing.T) {
	downtimes := map[string]func(*simDB){"running": nil, "stop": (*simDB).stop, "crash": (*simDB).crash, "restore": (*simDB).restore}
	for during, first := range downtimes {
		for then, second := range downtimes {
			t.Run(during+" then "+then, func(t *testing.T) {
				withSimDB(t, false, func(s *simDB) { checkCorrection(s, first, second) })
			})
		}
	}
	t.Run("cache", func(t *testing.T) { withSimDB(t, true, func(s *simDB) { checkCorrection(s, nil, nil) }) })
}

// checkCorrection corrects the clock during the first downtime. A nil one is none.
func checkCorrection(s *simDB, first, second func(*simDB)) {
	stepDuring := func(downtime func(*simDB), d time.Duration) {
		if downtime != nil {
			downtime(s)
			defer s.open()
		}
		s.step(d)
	}
	ctx := s.t.Context()
	s.set("expired", 24*time.Hour)
	s.set("kept", 0)
	s.step(decade)
	s.set("ahead", time.Hour)
	s.set("touched", time.Hour)
	s.set("brief", time.Second)
	s.step(time.Second) // it expires after the last write
	if _, err := s.Get(ctx, "brief"); !errors.Is(err, ErrNotFound) {
		s.t.Fatal(err)
	}
	time.Sleep(2 * clockSaveInterval)
	stepDuring(first, -decade)

	s.set("relative", time.Minute)
	s.flushIn(time.Hour)
	s.ok(s.Set(ctx, "absolute", nil, ExpireAt(s.now().Add(time.Minute))))
	s.ok(s.Touch(ctx, "touched", time.Minute))
	stepDuring(second, 59*time.Second)
	s.wantKeys("absolute", "ahead", "kept", "relative", "touched")
	s.step(time.Second)
	s.wantKeys("ahead", "kept")
	s.step(time.Hour)
	s.wantKeys()
	s.wantResets(1)
}

func TestSmallStepBack(t *testing.T) {
	withSimDB(t, false, func(s *simDB) {
		s.set("old", time.Second)
		s.step(time.Second)
		s.wantKeys()
		s.step(-clockTolerance * time.Millisecond)
		s.set("new", time.Second)
		s.wantKeys("new")
		s.wantResets(0)
	})
}

// TestClockWasBehind starts a machine that has lost its time. Nothing expires early.
func TestClockWasBehind(t *testing.T) {
	withSimDB(t, false, func(s *simDB) {
		s.set("k", time.Hour)
		s.flushIn(time.Hour)
		s.stop()
		s.step(-4 * decade) // before 1970
		s.open()
		s.wantKeys("k")
		s.step(4 * decade)
		s.wantKeys("k")
		s.step(time.Hour)
		s.wantKeys()
		s.wantResets(1)
	})
}

// TestTimeReadBeforeReset executes a request that was delayed across a reset.
func TestTimeReadBeforeReset(t *testing.T) {
	withSimDB(t, false, func(s *simDB) {
		s.step(decade)
		s.wantKeys()
		delayed := store.Request{Op: store.Get, Key: []byte("k"), Now: s.engine.Now()}
		s.step(-decade)
		s.set("k", time.Minute)
		s.engine.Execute(&delayed, new(store.Result), nil)
		s.wantKeys("k")
		s.wantResets(1)
	})
}

func TestClockCorrectedOnFullDisk(t *testing.T) {
	withSimDB(t, false, func(s *simDB) {
		s.set("expired", time.Hour)
		s.step(decade)
		s.set("kept", 0)
		s.restore()
		s.disk.SetCapacity(1)
		s.step(-decade)
		s.open()
		s.wantKeys("kept")
		s.disk.SetCapacity(0)
		time.Sleep(3 * time.Second)
		s.set("new", time.Minute)
		s.step(time.Minute)
		s.wantKeys("kept")
		s.wantResets(1)
		if n := strings.Count(s.lines.String(), "expiry is suspended"); n != 1 {
			s.t.Errorf("the delay was logged %d times", n)
		}
	})
}
