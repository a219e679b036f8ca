package archiver

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/archive/logstream"
	"weensydb/internal/archive/replay"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/archivetest"
)

// startPair returns two archivers of one server, once they have settled their roles.
func (r *rig) startPair() (active, standby *process) {
	first := r.startWithBase(nil)
	second := r.start(nil)
	r.await("one to stand by", 5*time.Second, func() bool {
		r.write(1, 10)
		return first.State().Standby || second.State().Standby
	})
	if first.State().Standby {
		return second, first
	}
	return first, second
}

func TestSecondArchiverStandsByAndTakesOver(t *testing.T) {
	for name, test := range map[string]struct {
		end   func(*process)
		limit time.Duration
	}{
		"SIGTERM": {func(p *process) { p.stop() }, listPause + probePause},
		"SIGKILL": {(*process).kill, listPause + idleSeal + takeOverAfter},
		"partition": {func(p *process) {
			p.cut.Store(true)
			p.disconnect(0)
		}, stallAfter + listPause + probePause},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				active, standby := r.startPair()
				time.Sleep(3 * time.Minute)
				r.awaitRestorable(standby, listPause+5*time.Second)
				if n := standby.logged("taking over") + active.logged("standing by"); n > 0 {
					r.t.Errorf("the roles have changed %d times", n)
				}
				test.end(active)
				r.write(5, 10)
				r.awaitRestorable(standby, test.limit+5*time.Second)
				r.wantKeys(r.periods(1)[0], r.written)
			})
		})
	}
}

func TestStandbyListsSeldom(t *testing.T) {
	testutil.Heavy(t)
	simulate(t, func(r *rig) {
		_, standby := r.startPair()
		time.Sleep(time.Minute)
		var listings atomic.Int64
		r.store.SetFault(func(op, _ string) error {
			if op == "list" {
				listings.Add(1)
			}
			return nil
		})
		for range 300 {
			r.write(1, 10)
			time.Sleep(time.Second)
		}
		const day = 24 * 60 / 5
		age := time.Since(time.UnixMilli(standby.State().Restorable))
		if n := listings.Load() * day; n > 3456 || age > time.Minute || !standby.State().Standby {
			r.t.Errorf("there are %d listings a day, and the state is %+v", n, standby.State())
		}
	})
}

// TestOnlyALossWithdrawsTheTime has a standby watch a new run that gets no base.
func TestOnlyALossWithdrawsTheTime(t *testing.T) {
	testutil.SoakOnly(t) // see TestLostObjectsBeginARun
	for name, lost := range map[string]bool{"loss": true, "gap": false} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				active, standby := r.startPair()
				r.awaitRestorable(standby, 2*listPause)
				began := standby.State().Began
				r.store.SetFault(func(op, _ string) error { return map[string]error{"upload": archivetest.ErrDown}[op] })
				if lost {
					testutil.Must(r.t, r.store.Delete(r.t.Context(), r.store.Names("/base/")[0]))
				} else {
					active.cut.Store(true)
					active.disconnect(0)
					r.outgrowLog()
					r.snapshot()
					active.cut.Store(false)
				}
				r.await("the new run", 3*time.Minute, func() bool { return standby.State().Began != began })
				for _, state := range []State{active.State(), standby.State()} {
					if state.Empty != lost || (state.Restorable == 0) != lost {
						r.t.Errorf("an archiver has the state %+v", state)
					}
				}
			})
		})
	}
}

func TestStandbyWaitsOnceForAnotherHistory(t *testing.T) {
	testutil.SoakOnly(t) // see TestSecondArchiverStandsByAndTakesOver
	simulate(t, func(r *rig) {
		active, standby := r.startPair()
		standby.cut.Store(true)
		pass(listPause, &site{rig: r, keys: map[string]int64{}}) // until the standby's current check has ended
		active.kill()
		r.stop()
		r.startNode()
		r.outgrowLog()
		r.snapshot()
		standby.cut.Store(false)
		r.awaitRestorable(standby, listPause+idleSeal+takeOverAfter+10*time.Second)
		r.periods(2)
	})
}

func TestRestartWaitsOnlyAfterACrashOfBoth(t *testing.T) {
	testutil.SoakOnly(t) // see TestRestartsLeaveNoGap
	restart := func(r *rig) {
		r.stop()
		r.startNode()
	}
	for name, test := range map[string]struct {
		interrupt func(*rig, *process)
		limit     time.Duration
	}{
		"the archiver crashes":     {func(_ *rig, p *process) { p.kill() }, 0},
		"the archiver stops first": {func(r *rig, p *process) { p.stop(); restart(r) }, 0},
		"the server stops first":   {func(r *rig, p *process) { r.stop(); time.Sleep(time.Second); p.stop(); r.startNode() }, 0},
		"both crash":               {func(r *rig, p *process) { p.kill(); restart(r) }, idleSeal + takeOverAfter},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				test.interrupt(r, r.startWithBase(nil))
				p := r.start(nil)
				time.Sleep(time.Second)
				for range 4 { // twice the retained log
					r.write(10, 100<<10)
					time.Sleep(200 * time.Millisecond)
				}
				r.snapshot()
				r.awaitRestorable(p, test.limit+3*time.Second)
				r.wantKeys(r.periods(1)[0], r.written)
			})
		})
	}
}

func TestLeaseOfTheNewestHeader(t *testing.T) {
	const now = 1_000_000
	for _, c := range []struct {
		name        string
		tip         archive.Header
		diverged    bool
		server, own int64 // seconds since the mark, by each clock
		seconds     int
	}{
		{name: "idle", server: 10, own: 10, seconds: 71},
		{name: "busy", tip: archive.Header{Puts: 1}, seconds: 21},
		{name: "busy with another history", tip: archive.Header{Puts: 1}, diverged: true, seconds: 81},
		{name: "a longer interval", tip: archive.Header{Origin: archive.Origin{Interval: 60_000}}, seconds: 140},
		{name: "overdue", server: 3600, own: 3600},
		{name: "overdue with another history", server: 3600, own: 3600, diverged: true, seconds: 81},
		{name: "the server's clock is ahead", server: 3600, seconds: 81},
		{name: "the archiver's clock is ahead", own: 3600, seconds: 81},
		{name: "both clocks are behind", server: -900, own: -900, seconds: 81},
		{name: "stopped", tip: archive.Header{Origin: archive.Origin{Stopped: true}}, diverged: true},
		{name: "stalled", tip: archive.Header{Origin: archive.Origin{Stalled: "x"}}},
		{name: "another history stalled", tip: archive.Header{Origin: archive.Origin{Stalled: "x"}}, diverged: true, seconds: 81},
	} {
		a := New(Config{Interval: time.Second, Now: func() time.Time { return time.UnixMilli(now + 1000*c.own) }})
		c.tip.Complete.Time = now
		got := a.remainingLease(&c.tip, logstream.Status{Clock: now + 1000*c.server}, c.diverged)
		if want := time.Duration(c.seconds) * time.Second; got != want {
			t.Errorf("%s: the lease lasts another %v, want %v", c.name, got, want)
		}
	}
}

// A site is a server with its archiver. Several have the same archive.
type site struct {
	*rig
	name     string
	archiver *process         // nil while it is down
	keys     map[string]int64 // with the time of their write
	other    *site
}

// newSites returns a server with a running archiver, and a server on a copy of its directory.
func newSites(r *rig) (original, clone *site) {
	original = &site{rig: r, name: "original", keys: map[string]int64{}, archiver: r.startWithBase(nil)}
	original.set()
	r.stop()
	clone = &site{name: "clone", keys: maps.Clone(original.keys)}
	clone.rig = &rig{t: r.t, cluster: r.cluster, node: r.cluster.Add(), store: r.store}
	clone.node.Config.Memory = r.node.Config.Memory
	clone.node.CopyDisk(r.node)
	r.startNode()
	clone.startNode()
	time.Sleep(idleSeal + 5*time.Second) // the newest header is from the restarted server
	original.other, clone.other = clone, original
	return original, clone
}

// set writes a new key.
func (s *site) set() {
	key := fmt.Sprint(s.name, len(s.keys))
	testutil.Must(s.t, s.db.Set(s.t.Context(), key, nil))
	s.keys[key] = time.Now().UnixMilli()
}

// pass lets time go by, in which busy sites write every second.
func pass(d time.Duration, busy ...*site) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second) {
		for _, s := range busy {
			s.set()
		}
	}
}

func (s *site) restoreKeys(target replay.Target) (map[string]bool, error) {
	var backup bytes.Buffer
	objects := new(archivetest.Memory) // without latency, so the archive stands still
	for _, name := range s.store.Names("") {
		objects.Set(name, s.store.Get(name))
	}
	identities, err := archive.Identities(s.t.Context(), objects)
	testutil.Must(s.t, err)
	databases := []*archive.Database{{Store: objects, Identity: identities[0]}}
	if _, err := replay.Restore(s.t.Context(), databases, &backup, replay.Options{Target: target}); err != nil {
		return nil, err
	}
	keys := map[string]bool{}
	_, _, err = wal.ReadSnapshot(&backup, "backup", 1, func(block []byte) error {
		return store.Items(block, func(_ uint64, data []byte) error {
			record, err := store.ParseRecord(data)
			if err == nil && record.Effects[0].Kind == store.Put {
				keys[string(record.Effects[0].Key)] = true
			}
			return err
		})
	})
	return keys, err
}

// writeTime is longer than a write takes, in milliseconds.
const writeTime = 100

// checkClaim restores the time that the site's archiver reports, and wants the state of the site's server.
func (s *site) checkClaim() {
	s.t.Helper()
	claim := s.archiver.State().Restorable
	if claim == 0 {
		return
	}
	restored, err := s.restoreKeys(replay.AtTime(claim))
	if err != nil {
		s.t.Fatalf("the archiver of the %s reports a time that cannot be restored: %v", s.name, err)
	}
	for _, key := range slices.Sorted(maps.Keys(s.keys)) {
		if s.keys[key] < claim-clockTolerance.Milliseconds() && !restored[key] {
			s.t.Fatalf("the archiver of the %s reports %d, which lacks %s of %d", s.name, claim, key, s.keys[key])
		}
	}
	for _, key := range slices.Sorted(maps.Keys(restored)) {
		written, ok := s.keys[key]
		if !ok { // A copy that takes over looks like a new leader whose clock is slightly behind.
			written = s.other.keys[key]
			ok = written >= claim-clockTolerance.Milliseconds()
		}
		if !ok || written > claim+writeTime {
			s.t.Fatalf("the archiver of the %s reports %d, which has %s", s.name, claim, key)
		}
	}
}

// wantArchived wants the site to be the active one, with all its keys in the latest state.
func (s *site) wantArchived(limit time.Duration) {
	s.t.Helper()
	s.set()
	now := time.Now().UnixMilli()
	s.await("the archive to catch up", limit, func() bool { return s.archiver.State().Restorable > now })
	s.checkClaim()
	restored, err := s.restoreKeys(replay.Target{})
	testutil.Must(s.t, err)
	got, want := slices.Sorted(maps.Keys(restored)), slices.Sorted(maps.Keys(s.keys))
	if state := s.archiver.State(); !slices.Equal(got, want) || state.Standby || state.Conflict {
		s.t.Fatalf("the archiver of the %s has the state %+v, and the latest keys are\n%v, want\n%v", s.name, state, got, want)
	}
}

func (s *site) wantConflict() {
	s.t.Helper()
	s.checkClaim()
	if state := s.archiver.State(); !state.Conflict || s.archiver.logged("level=ERROR") == 0 {
		s.t.Fatalf("the archiver of the %s has the state %+v", s.name, state)
	}
}

func TestCopyLeavesALiveArchiveAlone(t *testing.T) {
	testutil.Heavy(t)
	for name, test := range map[string]struct{ original, clone, outage bool }{
		"both write":          {original: true, clone: true},
		"the original writes": {original: true},
		"the copy writes":     {clone: true},
		"the store is down":   {clone: true, outage: true},
	} {
		t.Run(name, func(t *testing.T) {
			if !test.outage {
				testutil.SoakOnly(t)
			}
			simulate(t, func(r *rig) {
				original, clone := newSites(r)
				var busy []*site
				if test.original {
					busy = append(busy, original)
				}
				if test.clone {
					busy = append(busy, clone)
				}
				pass(5*time.Second, busy...)
				clone.archiver = clone.start(nil)
				pass(time.Second, busy...)
				clone.checkClaim()
				if test.outage {
					original.archiver.killed.Store(true)
					r.store.SetFault(func(string, string) error { return archivetest.ErrDown })
					pass(2*time.Minute, busy...)
					r.store.SetFault(nil)
					pass(5*time.Second, busy...)
					original.archiver.killed.Store(false)
				}
				pass(4*time.Minute, busy...)
				clone.wantConflict()
				original.wantArchived(3 * time.Second)

				original.archiver.kill()
				pass(5 * time.Minute)
				clone.wantConflict()
				original.archiver = original.start(nil)
				original.wantArchived(3 * time.Second)
				r.periods(1)
			})
		})
	}
}

// The marks of the original are two minutes old, as they also are while its archiver catches up.
func TestCopyLeavesALaggingArchiverAlone(t *testing.T) {
	testutil.SoakOnly(t) // see TestCopyLeavesALiveArchiveAlone
	simulate(t, func(r *rig) {
		r.stop()
		r.node.Config.Now = func() time.Time { return time.Now().Add(-2 * time.Minute) }
		r.startNode()
		original, clone := newSites(r)
		pass(5*time.Second, original, clone)
		clone.archiver = clone.start(nil)
		pass(4*time.Minute, original, clone)
		clone.wantConflict()
		if state := original.archiver.State(); state.Standby {
			r.t.Errorf("the archiver of the original has the state %+v", state)
		}
	})
}

func TestCopyThatTookOverDuringAnOutage(t *testing.T) {
	testutil.SoakOnly(t) // see TestCopyLeavesALiveArchiveAlone
	for name, test := range map[string]struct{ cloneWrites, restarts bool }{
		"the archiver was down":    {cloneWrites: true, restarts: true},
		"the archiver was cut off": {cloneWrites: true},
		"the copy is idle":         {restarts: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				original, clone := newSites(r)
				busy := []*site{original}
				if test.cloneWrites {
					busy = append(busy, clone)
				}
				original.archiver.cut.Store(true)
				original.archiver.disconnect(0)
				if test.restarts {
					original.archiver.kill()
				}
				pass(2*time.Minute, busy...)
				clone.archiver = clone.start(nil)
				pass(time.Minute, busy...)
				clone.checkClaim()

				original.archiver.cut.Store(false)
				if test.restarts {
					original.archiver = original.start(nil)
				}
				pass(3*time.Minute, busy...)
				original.wantConflict()

				// These are the steps of the manual.
				testutil.Must(r.t, clone.archiver.stop())
				testutil.Must(r.t, original.archiver.stop())
				original.archiver = original.start(nil)
				original.wantArchived(5 * time.Second)
			})
		})
	}
}

// TestClaimsBesideACopy interrupts the servers and the archivers of two sites at random.
func TestClaimsBesideACopy(t *testing.T) {
	testutil.SoakOnly(t)
	for seed := range uint64(testutil.Size(3, 20, 200)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(testutil.DefaultSeed(), seed))
			simulate(t, func(r *rig) {
				original, clone := newSites(r)
				sites := []*site{original, clone}
				for range 30 {
					sites[rng.IntN(2)].disturb(rng)
					time.Sleep(time.Duration(1+rng.IntN(1<<rng.IntN(8))) * time.Second)
					for _, s := range sites {
						if s.archiver != nil {
							s.checkClaim()
						}
					}
				}
			})
		})
	}
}

func (s *site) disturb(rng *rand.Rand) {
	switch choice := rng.IntN(8); {
	case choice == 0:
		s.stop()
		s.startNode()
	case choice <= 2:
		s.set()
	case s.archiver == nil:
		s.archiver = s.start(nil)
	case choice == 3:
		s.archiver.kill()
		s.archiver = nil
	case choice == 4:
		testutil.Must(s.t, s.archiver.stop())
		s.archiver = nil
	case choice == 5:
		s.archiver.cut.Store(!s.archiver.cut.Load())
		s.archiver.disconnect(0)
	}
}
