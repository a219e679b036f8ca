package engine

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

	"weensydb/internal/backend"
	"weensydb/internal/base/errs"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/sim"
)

const decade = 10 * 365 * 24 * time.Hour

// A simDB is a database on a simulated disk, in virtual time, whose wall clock can
// be stepped.
type simDB struct {
	*Local
	t      *testing.T
	disk   *sim.Disk
	cache  bool
	closed bool
	offset atomic.Int64
	lines  bytes.Buffer

	trusted *TrustedClock // or nil
}

func withSimDB(t *testing.T, cache bool, test func(s *simDB)) {
	synctest.Test(t, func(t *testing.T) {
		s := &simDB{t: t, disk: sim.NewDisk(1), cache: cache}
		s.open()
		defer s.close()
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
	c := testConfig()
	c.MaxItemSize, c.Now, c.Logger = 128<<10, s.now, slog.New(slog.NewTextHandler(&s.lines, nil))
	c.Trusted = s.trusted
	if s.cache {
		s.Local = newLocal(New(c, nil), nil)
	} else {
		local, err := Open(c, wal.Options{FS: s.disk, SegmentSize: 1 << 20})
		s.ok(err)
		s.Local = local
	}
	s.Start()
	s.closed = false
}

func (s *simDB) close() error {
	if s.closed {
		return nil
	}
	s.closed = true
	return s.Close()
}

func (s *simDB) stop() { s.ok(s.close()) }

func (s *simDB) crash() {
	s.disk = s.disk.Crash()
	s.close()
}

// restore moves the data to a new disk, through a backup.
func (s *simDB) restore() {
	var b bytes.Buffer
	s.ok(s.Backup(s.t.Context(), &b))
	s.stop()
	s.disk = sim.NewDisk(1)
	_, err := wal.RestoreTo(wal.RestoreOptions{FS: s.disk}, &b)
	s.ok(err)
}

func (s *simDB) do(req store.Request) error { return do(s.t.Context(), s.Calls, req) }

func (s *simDB) set(key string, ttl time.Duration) {
	req := setRequest(key, nil)
	if now := s.Now(); ttl != 0 {
		req.Expiry = now + ttl.Milliseconds()
	}
	s.ok(s.do(req))
}

func (s *simDB) flushIn(d time.Duration) {
	var res store.Result
	s.Execute(&store.Request{Op: store.Flush, Expiry: s.Now() + d.Milliseconds()}, &res, nil)
	s.ok(backend.StatusOf(new(store.Request), res.Status).Err)
}

func (s *simDB) wantKeys(want ...string) {
	s.t.Helper()
	var keys []string
	for q := (&backend.Query{Kind: backend.Page}); !q.Cursor.Done; {
		s.ok(s.Calls.Read(s.t.Context(), q))
		for i := range q.Cursor.Page {
			keys = append(keys, q.Cursor.Page[i].Key)
		}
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
	s.set("expired", 24*time.Hour)
	s.set("kept", 0)
	s.step(decade)
	s.set("ahead", time.Hour)
	s.set("touched", time.Hour)
	s.set("brief", time.Second)
	s.step(time.Second) // it expires after the last write
	if err := s.do(getRequest("brief")); !errors.Is(err, errs.ErrNotFound) {
		s.t.Fatal(err)
	}
	time.Sleep(2 * clockSaveInterval)
	stepDuring(first, -decade)

	s.set("relative", time.Minute)
	s.flushIn(time.Hour)
	s.ok(s.do(store.Request{Op: store.Set, Key: []byte("absolute"), Expiry: s.now().Add(time.Minute).UnixMilli()}))
	s.ok(s.do(store.Request{Op: store.Touch, Key: []byte("touched"), Expiry: s.Now() + time.Minute.Milliseconds()}))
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
		delayed := store.Request{Op: store.Get, Key: []byte("k"), Now: s.Now()}
		s.step(-decade)
		s.set("k", time.Minute)
		s.Execute(&delayed, new(store.Result), nil)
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
