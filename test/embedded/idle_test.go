package embedded

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weensydb"
	"weensydb/internal/node/assembly"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// inEachMode runs a test in virtual time, with a database in memory and with one in a directory.
func inEachMode(t *testing.T, test func(*testing.T, weensydb.Config)) {
	for name, c := range map[string]weensydb.Config{"memory": {InMemory: true}, "directory": {Dir: t.TempDir()}} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, c) }) })
	}
}

// leavePendingWork stores items that expire over two days, holds a lock, and has a receiver wait for a message
// that is delayed for two days.
func leavePendingWork(t *testing.T, db *weensydb.DB) *weensydb.Grant {
	for i := range 48 {
		must(t, db.Set(t.Context(), fmt.Sprint(i), nil, weensydb.TTL(time.Duration(i+1)*time.Hour)))
	}
	grant, err := db.Mutex("lock").Lock(t.Context())
	must(t, err)
	must(t, db.Mailbox("jobs").SendAfter(t.Context(), []byte("job"), 48*time.Hour))
	go db.Mailbox("jobs").Receive(t.Context())
	return grant
}

// TestIdleDatabaseRests counts the readings of the clock, of which each background loop takes at least one a turn.
func TestIdleDatabaseRests(t *testing.T) {
	inEachMode(t, func(t *testing.T, c weensydb.Config) {
		var readings atomic.Int64
		began := time.Now()
		c.Now = func() time.Time { readings.Add(1); return time.Now() }
		c.Elapsed = func() time.Duration { return time.Since(began) }
		db := dbtest.Open(t, c)
		wantPerMinute := func(limit int64) {
			t.Helper()
			time.Sleep(time.Minute)
			readings.Store(0)
			time.Sleep(30 * time.Minute)
			if n := readings.Load() / 30; n > limit {
				t.Errorf("%d readings a minute, want at most %d", n, limit)
			}
		}
		wantPerMinute(15) // a database that does not rest takes over 1,500
		for i := range 30 {
			must(t, db.Set(t.Context(), fmt.Sprint("minute", i), nil, weensydb.TTL(time.Duration(i+2)*time.Minute)))
		}
		wantPerMinute(200) // over 500 if each expiry ends the rest
		grant := leavePendingWork(t, db)
		wantPerMinute(250) // for renewals, and once a second for the delay
		must(t, grant.Unlock(t.Context()))
	})
}

// TestRestDelaysNothing lets each kind of deadline pass during a rest.
func TestRestDelaysNothing(t *testing.T) {
	inEachMode(t, func(t *testing.T, c weensydb.Config) {
		const delay = 10*time.Minute + 7*time.Second
		ctx, db := t.Context(), dbtest.Open(t, c)
		reclaimed := func(ttl time.Duration) {
			t.Helper()
			must(t, db.Set(ctx, "key", nil, weensydb.TTL(ttl)))
			time.Sleep(ttl - time.Millisecond)
			_, err := db.Get(ctx, "key")
			must(t, err)
			time.Sleep(11 * time.Second) // a round of the sweeper
			if stats, err := db.Stats(ctx); err != nil || stats.Items != 0 {
				t.Errorf("after a TTL of %v: %+v, %v", ttl, stats, err)
			}
		}
		reclaimed(delay)
		time.Sleep(40 * time.Second)
		reclaimed(time.Second)

		jobs := db.Mailbox("jobs")
		jobs.Lease = delay
		must(t, jobs.SendAfter(ctx, nil, delay))
		for _, cause := range []string{"delay", "lease"} {
			began := time.Now()
			_, err := jobs.Take(ctx)
			must(t, err)
			if late := time.Since(began) - delay; late.Abs() > 10*time.Millisecond {
				t.Errorf("the %s ended %v late", cause, late)
			}
		}
	})
}

func TestHealthIsCurrentDuringRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := dbtest.Open(t, weensydb.Config{InMemory: true})
		must(t, db.Prepare(t.Context(), "tx", []string{"key"}, func(tx *weensydb.Tx) error { return tx.Set("key", nil) }))
		synctest.Sleep(time.Minute + 2*time.Second)
		report := (*assembly.DB)(db).ServerConfig().Health.Report()
		if !strings.Contains(fmt.Sprint(report.Conditions), "transaction_stuck") || time.Since(report.Time) > time.Second {
			t.Errorf("at %v: %+v", time.Now(), report)
		}
	})
}

func TestRestMutants(t *testing.T) {
	testutil.CatchMutants(t, "../../internal", []testutil.Mutant{{
		Name: "a renewal ends the rest", Test: "TestIdleDatabaseRests", File: "engine/rest.go",
		Old: "req.Lock.Op != lock.Renew", New: "active || req.Lock.Op != lock.Renew",
	}, {
		Name: "a write does not end the rest", Test: "TestRestDelaysNothing", File: "engine/engine.go",
		Old: "&& endsRest(req)", New: "&& endsRest(req) && !active",
	}, {
		Name: "the rest ignores expiry times", Test: "TestRestDelaysNothing", File: "storage/store/schedule.go",
		Old: "s.schedule.due != nil &&", New: "s.schedule.due != nil && !active &&",
	}, {
		Name: "a report stays old", Test: "TestHealthIsCurrentDuringRest", File: "backend/health/monitor.go",
		Old: "if m.Pace != nil &&", New: "if m.Pace != nil && !active &&",
	}, {
		Name: "growth takes no snapshot", Test: "TestInMemoryLogIsBounded", File: "engine/wal.go",
		Old: "written >= step", New: "written >= step && !active",
	}})
}
