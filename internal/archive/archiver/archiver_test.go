package archiver

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"

	"weensydb/internal/archive"
	"weensydb/internal/base/chans"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/archivetest"
)

func TestRestartsLeaveNoGap(t *testing.T) {
	simulate(t, func(r *rig) {
		p := r.startWithBase(nil)
		r.write(5, 10)
		testutil.Must(r.t, p.stop())
		r.wantKeys(r.periods(1)[0], r.written) // a stopping archiver stores the rest

		r.write(5, 10)
		p = r.start(nil)
		r.awaitRestorable(p, 3*time.Second)
		r.stop()
		time.Sleep(20 * time.Second)
		r.startNode()
		r.awaitRestorable(p, 5*time.Second)
		period := r.periods(1)[0]
		if r.wantKeys(period, r.written); len(period.Bases) != 1 {
			r.t.Errorf("there are %d bases", len(period.Bases))
		}
	})
}

func TestIdleDatabaseCostsOneSegmentAMinute(t *testing.T) {
	testutil.Heavy(t)
	for name, renews := range map[string]bool{"no client": false, "a lease is renewed": true} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				if renews {
					lock, err := r.db.Mutex("leader").Lock(r.t.Context())
					testutil.Must(r.t, err)
					defer lock.Unlock(r.t.Context())
				}
				p := r.startWithBase(nil)
				before := r.periods(1)[0].Last
				time.Sleep(3*time.Minute + 5*time.Second)
				after := r.periods(1)[0].Last
				age := time.Since(time.UnixMilli(p.State().Restorable))
				if n := after.Number - before.Number; n != 3 || age > 10*time.Second {
					r.t.Errorf("there are %d new segments, and the newest restorable time is %v old", n, age)
				}
				if logged := after.Through > before.Through; logged != renews {
					r.t.Errorf("the archive has advanced from position %d to %d", before.Through, after.Through)
				}
				r.awaitRestorable(p, 3*time.Second)
			})
		})
	}
}

func TestStallIsRecordedUntilItEnds(t *testing.T) {
	simulate(t, func(r *rig) {
		p := r.startWithBase(nil)
		last := func() *archive.Header { return r.periods(1)[0].Last }
		before := last()
		p.cut.Store(true)
		p.disconnect(0)
		time.Sleep(30 * time.Second)
		if h := last(); h.Number != before.Number+1 || !strings.Contains(h.Stalled, "closed") {
			r.t.Errorf("after segment %d, the last header is %+v", before.Number, h)
		}
		p.cut.Store(false)
		r.await("the end of the stall", 5*time.Second, func() bool { return last().Stalled == "" })
	})
}

func TestFailingRetentionIsCounted(t *testing.T) {
	simulate(t, func(r *rig) {
		p := r.startWithBase(func(c *Config) { c.BaseEvery, c.Keep = time.Minute, time.Second })
		r.store.SetFault(func(op, _ string) error { return map[string]error{"delete": archivetest.ErrDown}[op] })
		r.await("two failures", 10*time.Minute, func() bool { return p.State().Failures.Retention == 2 })
		r.store.SetFault(nil)
		r.await("a success", 3*time.Minute, func() bool { return p.State().Failures.Retention == 0 })
	})
}

func TestBaseHasTheSettingsOfItsServer(t *testing.T) {
	simulate(t, func(r *rig) {
		r.write(1, 500<<10)
		r.awaitRestorable(r.startWithBase(nil), 3*time.Second)
		var setups []archive.Setup
		_, err := r.database().Survey(r.t.Context(), func(h *archive.Header) {
			if h.Setup != (archive.Setup{}) {
				setups = append(setups, h.Setup)
			}
		})
		testutil.Must(r.t, err)
		const want = "--memory 16MiB --max-item-size 1MiB --evict none"
		if len(setups) != 1 || setups[0].Settings != want || setups[0].Memory < 500<<10 {
			r.t.Errorf("the headers have %+v", setups)
		}
	})
}

func TestTimesComeFromTheServer(t *testing.T) {
	simulate(t, func(r *rig) {
		p := r.startWithBase(nil)
		p.skew.Store(int64(time.Hour))
		r.awaitRestorable(p, 3*time.Second)
		state := p.State()
		if state.Restorable > time.Now().UnixMilli() || (state.Skew+time.Hour).Abs() > time.Second {
			r.t.Errorf("at %d, the state is %+v", time.Now().UnixMilli(), state)
		}
	})
}

// A mark must wait for the records that precede it.
func TestCompleteCoversAcknowledgedWrites(t *testing.T) {
	simulate(t, func(r *rig) {
		p := r.startWithBase(func(c *Config) { c.Interval = 20 * time.Millisecond })
		for range 100 {
			r.write(1, 10)
			time.Sleep(7 * time.Millisecond)
		}
		testutil.Must(r.t, p.stop())
		var complete int64
		_, err := r.database().Survey(r.t.Context(), func(h *archive.Header) {
			if len(h.Shards) > 0 && h.Shards[0].Lowest < complete-10 { // a write takes less than 10 ms
				r.t.Errorf("segment %d has a record of %d, although the log was complete until %d", h.Number, h.Shards[0].Lowest, complete)
			}
			complete = h.Complete.Time
		})
		testutil.Must(r.t, err)
	})
}

func TestStoreOutageThatSpansASnapshot(t *testing.T) {
	testutil.SoakOnly(t) // see TestOutageBeyondTheRetainedLogLeavesNoGap
	simulate(t, func(r *rig) {
		p := r.startWithBase(nil)
		r.store.SetFault(func(string, string) error { return archivetest.ErrDown })
		for minute := range 5 {
			r.write(20, 100<<10) // in all, five times the retained log
			time.Sleep(time.Minute)
			if minute == 3 {
				r.snapshot()
			}
		}
		r.store.SetFault(nil)
		r.awaitRestorable(p, 5*time.Second)
		r.wantKeys(r.periods(1)[0], r.written)
		if state := p.State(); state.Failures.Uploads == 0 || state.Gap != 0 || p.logged("cannot store a segment") > 6 {
			r.t.Errorf("the state is %+v, after %d warnings", state, p.logged("cannot store a segment"))
		}
	})
}

func TestLostRepliesOfTheStore(t *testing.T) {
	simulate(t, func(r *rig) {
		p := r.startWithBase(nil)
		var requests atomic.Int64
		r.store.SetFault(func(op, _ string) error {
			if op == "create" && requests.Add(1)%2 == 1 {
				return archivetest.ErrLostReply
			}
			return nil
		})
		for range 3 {
			r.awaitRestorable(p, 4*time.Second)
		}
		r.wantKeys(r.periods(1)[0], r.written)
	})
}

func TestBufferIsBounded(t *testing.T) {
	testutil.SoakOnly(t)
	simulate(t, func(r *rig) {
		p := r.startWithBase(nil)
		r.store.SetFault(func(string, string) error { return archivetest.ErrDown })
		for i := range 140 { // more than the buffer and the log that the server holds
			testutil.Must(r.t, r.db.Set(r.t.Context(), "large", archivetest.Noise(byte(i), 900<<10)))
			time.Sleep(100 * time.Millisecond) // only the limit keeps the stream from following
		}
		r.snapshot()
		r.store.SetFault(nil)
		r.awaitRestorable(p, time.Minute)
		periods := r.periods(2)
		var buffered int64
		_, err := r.database().Survey(r.t.Context(), func(h *archive.Header) {
			if h.Run == 1 {
				buffered += h.RawSize
			}
		})
		if err != nil || buffered > bufferBytes+segmentBytes || len(periods[1].Bases) != 1 {
			r.t.Errorf("it has buffered %d bytes, and the next run has %d bases: %v", buffered, len(periods[1].Bases), err)
		}
	})
}

// A copy that is behind ends one record before the archive, and gets no further write. An archiver that waited
// for that record, to compare it, would stall without an error.
func TestOlderCopyOfTheDirectoryIsAGap(t *testing.T) {
	for name, writes := range map[string]int{"behind": 1, "level": 3, "ahead": 9} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				p := r.startWithBase(nil)
				r.stop()
				older := r.cluster.Add()
				older.CopyDisk(r.node)
				r.startNode()
				r.write(2, 10)
				time.Sleep(5 * time.Second)
				r.stop()
				p.cut.Store(true)
				r.node.CopyDisk(older)
				r.startNode()
				for range writes {
					r.write(1, 10)
				}
				p.cut.Store(false)
				r.await("the second base", 10*time.Second, func() bool { return p.logged("stored a base") == 2 })
				r.wantKeys(r.periods(2)[0], r.written[:2])
			})
		})
	}
}

// Otherwise an archiver that dies with a backlog would leave a base that suggests lost segments.
func TestBaseBeginsAtTheFirstUnstoredSegment(t *testing.T) {
	b := newBuffer(archive.Header{Number: 7}, nil)
	b.connect()
	b.cutLocked()
	b.cutLocked()
	b.markStored()
	if base, _, _ := b.beginBase(t.Context()); base.Segment != 8 {
		t.Errorf("the base begins at segment %d, want 8", base.Segment)
	}
}

// The directory is replaced by a copy that has the stream's position, but not that of a base in progress.
func TestBaseBeyondTheStreamIsDiscarded(t *testing.T) {
	b := newBuffer(archive.Header{Number: 1, After: 5, Through: 5}, nil)
	for _, c := range []struct {
		position uint64
		named    bool
	}{{5, true}, {6, false}} {
		b.open.Through = 5
		b.connect()
		base, _, _ := b.beginBase(t.Context())
		b.disconnect()
		b.connect()
		b.open.Through = 9
		base.Position = c.position
		if named := b.nameBase(t.Context(), base, archive.Setup{}) != 0; named != c.named {
			t.Errorf("a base at %d is named: %t", c.position, named)
		}
	}
}

func TestBaseOutlastsAReconnection(t *testing.T) {
	simulate(t, func(r *rig) {
		uploading, proceed := make(chan struct{}, 1), make(chan struct{})
		r.store.SetFault(func(op, _ string) error {
			if op == "upload" {
				chans.Signal(uploading)
				chans.ClosedWithin(proceed, time.Minute)
			}
			return nil
		})
		p := r.start(nil)
		<-uploading
		p.disconnect(1)
		r.write(3, 10)
		time.Sleep(3 * time.Second)
		if state := p.State(); state.Restorable != 0 {
			r.t.Errorf("without a base, the state is %+v", state)
		}
		close(proceed)
		r.awaitRestorable(p, 3*time.Second)
		if r.wantKeys(r.periods(1)[0], r.written); p.State().Failures.Bases > 0 {
			r.t.Error("the base was repeated")
		}
	})
}

func TestFailingBasesBackOff(t *testing.T) {
	simulate(t, func(r *rig) {
		r.store.SetFault(func(op, _ string) error { return map[string]error{"upload": archivetest.ErrDown}[op] })
		p := r.start(nil)
		time.Sleep(2 * time.Minute)
		if n := p.State().Failures.Bases; n != 6 {
			r.t.Errorf("%d bases have failed", n)
		}
		r.store.SetFault(nil)
		r.awaitRestorable(p, 10*time.Second)
	})
}

func TestWhenABaseIsDue(t *testing.T) {
	s := &session{Archiver: New(Config{BaseEvery: time.Second})}
	base := archive.Base{Segment: 1, Began: 5000, Size: 2 << 30}
	for _, c := range []struct {
		now, logged, size int64
		due               bool
	}{{5999, 1 << 30, 1, false}, {6000, 0, 1, true}, {4000, 0, 1, true}, {5000, 1<<30 + 1, 1, true}, {5000, 2 << 30, 2 << 30, false}} {
		base.Size = c.size
		if due := s.baseIsDue(&archive.Header{Base: base, SinceBase: c.logged, Complete: archive.Mark{Time: c.now}}); due != c.due {
			t.Errorf("%+v: due is %t", c, due)
		}
	}
}

func TestRetentionNeedsBothClocks(t *testing.T) {
	testutil.Heavy(t)
	simulate(t, func(r *rig) {
		p := r.startWithBase(func(c *Config) { c.BaseEvery, c.Keep = 10*time.Second, 55*time.Second })
		check := func(what string, d time.Duration) {
			for end := time.Now().Add(d); time.Now().Before(end); {
				r.awaitRestorable(p, 3*time.Second)
			}
			if oldest := r.periods(1)[0].Bases[0]; time.Since(time.UnixMilli(oldest.Stored)) < p.Keep {
				r.t.Errorf("%s: the oldest base is %+v", what, oldest)
			}
		}
		check("with correct clocks", 90*time.Second)
		if n := len(r.store.Names("/base/")); n > 8 {
			r.t.Errorf("there are %d bases", n)
		}
		p.skew.Store(int64(24 * time.Hour))
		check("while the archiver's clock is ahead", 25*time.Second)
		p.skew.Store(0)
		r.node.SetSkew(24 * time.Hour)
		check("while the server's clock is ahead", 25*time.Second)
	})
}

func TestChangeOfRecipients(t *testing.T) {
	simulate(t, func(r *rig) {
		encrypt := func() func(*Config) {
			key, err := age.GenerateHybridIdentity()
			testutil.Must(r.t, err)
			recipients, err := archive.ParseRecipients([]string{key.Recipient().String()})
			testutil.Must(r.t, err)
			return func(c *Config) { c.Recipients = recipients }
		}
		wantRefusal := func() {
			p := r.start(nil)
			if !chans.ClosedWithin(p.ended, 5*time.Second) || !errors.Is(p.stop(), ErrEncrypted) {
				r.t.Fatal("the archiver drops encryption unasked")
			}
		}
		for range 2 {
			testutil.Must(r.t, r.startWithBase(encrypt()).stop())
		}
		wantRefusal()
		testutil.Must(r.t, r.startWithBase(func(c *Config) { c.NoEncryption = true }).stop())
		for i, p := range r.periods(3) {
			if len(p.Bases) != 1 || p.Last.Encrypted() != (i < 2) {
				r.t.Errorf("run %d has %d bases, and the recipients %q", i, len(p.Bases), p.Last.Recipients)
			}
		}
		testutil.Must(r.t, r.startWithBase(encrypt()).stop())
		r.stop()
		r.node.ReplaceDisk()
		r.startNode()
		wantRefusal()
	})
}

func TestNewDatabaseGetsItsOwnDirectory(t *testing.T) {
	simulate(t, func(r *rig) {
		p := r.startWithBase(func(c *Config) { c.Keep = time.Second })
		r.awaitRestorable(p, 3*time.Second)
		old := r.database().Identity
		r.stop()
		time.Sleep(5 * time.Second)
		objects := len(r.store.Names(old))
		r.node.ReplaceDisk()
		r.startNode()
		r.await("the new database", 10*time.Second, func() bool { return p.logged("stored a base") == 2 })
		r.written = nil
		r.awaitRestorable(p, 3*time.Second)
		period := r.periods(1)[0]
		r.wantKeys(period, r.written)
		if !strings.Contains(period.Last.Cause, old) || p.State().Replaced == 0 || len(r.store.Names(old)) != objects {
			r.t.Errorf("the cause is %q, the state %+v, and the old objects %q", period.Last.Cause, p.State(), r.store.Names(old))
		}
	})
}

func TestDamagedEndBeginsARun(t *testing.T) {
	simulate(t, func(r *rig) {
		testutil.Must(r.t, r.startWithBase(nil).stop())
		segments := r.store.Names("/log/")
		r.store.Set(segments[len(segments)-1], []byte("damaged"))
		if p := r.startWithBase(nil); p.logged(segments[len(segments)-1]) != 1 {
			r.t.Error("the log does not name the damaged segment")
		}
	})
}

func TestLostObjectsBeginARun(t *testing.T) {
	remove := func(r *rig, names ...string) {
		for _, name := range names {
			r.store.Set(name, nil)
		}
	}
	for name, lose := range map[string]func(r *rig){
		"everything": func(r *rig) { remove(r, r.store.Names("")...) },
		"the base":   func(r *rig) { remove(r, r.store.Names("/base/")...) },
		"the last segment": func(r *rig) {
			segments := r.store.Names("/log/")
			remove(r, segments[len(segments)-1])
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				p := r.startWithBase(nil)
				r.awaitRestorable(p, 3*time.Second)
				time.Sleep(3 * time.Second) // for the last segment
				lose(r)
				r.await("the second base", 70*time.Second, func() bool { return p.logged("stored a base") == 2 })
				r.written = nil
				r.awaitRestorable(p, 3*time.Second)
				testutil.Must(r.t, archive.Check(r.t.Context(), r.store))
				survey, err := r.database().Survey(r.t.Context(), nil)
				testutil.Must(r.t, err)
				period := survey.Periods[len(survey.Periods)-1]
				r.wantKeys(period, r.written)
				if !strings.Contains(period.Last.Cause, "has lost") || p.State().Gap == 0 {
					r.t.Errorf("the cause is %q, and the state %+v", period.Last.Cause, p.State())
				}
			})
		})
	}
}

func TestIndexesAndVerificationTime(t *testing.T) {
	testutil.Heavy(t)
	simulate(t, func(r *rig) {
		r.store.Latency = 0
		p := r.startWithBase(func(c *Config) { c.Interval = 50 * time.Millisecond })
		testutil.Must(r.t, r.database().SetVerified(r.t.Context(), time.Now()))
		r.await("an index", 3*time.Minute, func() bool {
			r.write(1, 1)
			return len(r.store.Names("/index/")) > 0
		})
		if p.State().Verified == 0 {
			r.t.Error("the time of the verification is unknown")
		}
	})
}

func TestWarningOfAShortRetainedLog(t *testing.T) {
	simulate(t, func(r *rig) {
		p := r.startWithBase(nil)
		for _, c := range []struct{ perSecond, warnings int }{{80 << 10, 0}, {160 << 10, 1}} {
			for range 30 {
				r.write(1, c.perSecond)
				time.Sleep(time.Second)
			}
			if n := p.logged("raise --retain-log"); n != c.warnings {
				r.t.Errorf("at %d bytes a second, there are %d warnings", c.perSecond, n)
			}
		}
	})
}
