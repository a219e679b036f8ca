package engine

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/backend/config"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

const day = 24 * time.Hour

// withTrustedClock is withSimDB with a TrustedClock.
func withTrustedClock(t *testing.T, test func(s *simDB)) {
	synctest.Test(t, func(t *testing.T) {
		s := &simDB{t: t, disk: sim.NewDisk(1)}
		began := time.Now()
		s.trusted = NewTrustedClock(s.now, func() time.Duration { return time.Since(began) }, nil)
		s.open()
		defer s.close()
		test(s)
	})
}

// getAsSession reads a key at the time that a session would pass.
func (s *simDB) getAsSession(key string) {
	s.t.Helper()
	s.ok(s.do(store.Request{Op: store.Get, Key: []byte(key), Now: s.Now()}))
}

func TestBriefClockStepExpiresNothing(t *testing.T) {
	for name, step := range map[string]time.Duration{"ahead": day, "behind": -day} {
		t.Run(name, func(t *testing.T) {
			withTrustedClock(t, func(s *simDB) {
				s.set("before", time.Hour)
				s.step(step)
				s.set("during", time.Hour)
				s.getAsSession("before")
				time.Sleep(3 * time.Second)
				s.step(-step)
				s.set("after", time.Minute)
				time.Sleep(2 * time.Minute)
				s.crash()
				s.open()
				s.wantKeys("before", "during")
				s.stop()
				if n := strings.Count(s.lines.String(), "the system clock has jumped"); n != 1 {
					s.t.Errorf("the step was logged %d times:\n%s", n, &s.lines)
				}
			})
		})
	}
}

func TestLastingClockStepIsConfirmed(t *testing.T) {
	testutil.Heavy(t)
	withTrustedClock(t, func(s *simDB) {
		s.set("brief", time.Minute)
		s.set("before", time.Hour)
		s.step(day)
		s.set("during", time.Hour)
		time.Sleep(stepProbation - time.Second)
		s.wantKeys("before", "during")
		time.Sleep(2 * time.Second)
		s.wantKeys("during")
		time.Sleep(time.Hour - stepProbation)
		s.wantKeys()
	})
}

// TestDelayDuringClockStep checks that a delay has its length, whichever of the two times turns out to be right.
func TestDelayDuringClockStep(t *testing.T) {
	testutil.SoakOnly(t) // see TestLastingClockStepIsConfirmed
	for name, back := range map[string]time.Duration{"the step lasts": 0, "the step is undone": day} {
		t.Run(name, func(t *testing.T) {
			withTrustedClock(t, func(s *simDB) {
				s.step(day)
				send := lock.Request{Op: lock.SendAfter, Names: []string{"jobs"}, TTL: time.Hour.Milliseconds()}
				s.ok(s.do(store.Request{Op: store.Coordinate, Lock: &store.Coordination{Request: send}}))
				s.step(-back)
				for _, want := range []int{1, 0} {
					time.Sleep(59 * time.Minute)
					if got := s.Stats().Locks.Delayed; got != want {
						s.t.Fatalf("%d messages are delayed, want %d", got, want)
					}
				}
			})
		})
	}
}

func TestSuspensionIsNoClockStep(t *testing.T) {
	wall, elapsed, uptime := time.Unix(1_800_000_000, 0), time.Second, time.Minute
	c := Config{Resolved: config.Settings{Now: func() time.Time { return wall }, Logger: slog.New(slog.DiscardHandler)}.Resolve()}
	c.Trusted = NewTrustedClock(c.Now, func() time.Duration { return elapsed }, func() time.Duration { return uptime })
	wall, uptime = wall.Add(day), uptime+day
	if got := c.Present(); !got.Equal(wall) {
		t.Errorf("after a suspension, the time is %v, want %v", got, wall)
	}
	wall, elapsed = wall.Add(day), elapsed+day
	if got := c.Present(); !got.Equal(wall) {
		t.Errorf("in virtual time, the time is %v, want %v", got, wall)
	}
}

func TestOutvotedClockEndsItsProbation(t *testing.T) {
	right, elapsed := time.Unix(1_800_000_000, 0), time.Duration(0)
	wall := func() time.Time { return right.Add(elapsed + day) }
	c := NewTrustedClock(wall, func() time.Duration { return elapsed }, nil)
	c.AwaitQuorum()
	c.Confine(right.UnixMilli(), right.UnixMilli())
	for _, lead := range []time.Duration{day, 0} {
		r := c.read(wall().UnixMilli())
		if r.present != right.Add(elapsed).UnixMilli() || r.origin-r.present != lead.Milliseconds() {
			t.Errorf("after %v, the reading is %+v", elapsed, r)
		}
		elapsed += stepProbation
	}
}

func TestStartIgnoresOneSlowClock(t *testing.T) {
	const right, slow = 1_800_000_000_000, 1000
	for _, own := range []int64{right, slow} {
		wall := func() time.Time { return time.UnixMilli(own) }
		c := Config{Resolved: config.Settings{Now: wall}.Resolve(), Trusted: NewTrustedClock(wall, func() time.Duration { return 0 }, nil)}
		c.StartPosition = func(now time.Time) uint64 { return uint64(now.UnixMilli()) }
		c.Trusted.AwaitQuorum()
		c.Trusted.Confine(slow, right) // the third voter has not been heard
		if got := c.Start(); got != right {
			t.Errorf("with its own clock at %d, a node starts at %d", own, got)
		}
	}
}

func TestTrustedClockMutants(t *testing.T) {
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{
			Name: "a request brings the later time", Test: "TestBriefClockStepExpiresNothing", File: "engine.go",
			Old: "case e.clock.trusted == nil:", New: "case active || e.clock.trusted == nil:",
		},
		{
			Name: "a TTL counts from the earlier time", Test: "TestLastingClockStepIsConfirmed", File: "trustedclock.go",
			Old: "	earlier := min(wall, c.low)", New: "earlier := min(wall, c.low); if active { return trustedReading(earlier) }",
		},
		{
			Name: "a delay counts from the earlier time", Test: "TestDelayDuringClockStep", File: "clock.go",
			Old: "	r := c.judge(c.source().UnixMilli())", New: "r := c.judge(c.source().UnixMilli()); if active { return 0 }",
		},
	})
}
