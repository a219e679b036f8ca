package watch

import (
	"errors"
	"testing"

	"weensydb/internal/core/storehook"
	"weensydb/internal/testutil"
	"weensydb/store"
)

func TestShortTouchIsNeverMissed(t *testing.T) {
	for _, size := range []int{10, 2 * SmallEvent} {
		withHub(t, 1<<20, func(f *fixture) {
			storehook.SetShortTouches(f.config.Table, true)
			session := setRequest("session", size)
			session.Expiry = 1000
			stored := f.execute(session)
			live := f.follow("s")
			touched := f.execute(store.Request{Op: store.Touch, Key: session.Key, Expiry: 2000})
			later := f.set("some", 1)
			if c := live.want(touched, 1).Changes[0]; len(c.Value) != size || c.Expiry != 2000 || c.CAS != stored {
				f.t.Errorf("a live watcher gets %d bytes until %d with the token %d", len(c.Value), c.Expiry, c.CAS)
			}

			resumed := f.watch(Request{Key: []byte("s"), Resume: true})
			resumed.want(0, 0)
			resumed.want(stored, 1)
			if e, err, _ := resumed.next(); !errors.Is(err, ErrCompacted) {
				f.t.Errorf("a resumed watcher gets position %d and %v", e.Position, err)
			}
			uncached := Stub{StubID: StubID{Position: touched, Key: "s"}, Source: f.Hub}
			if _, err := uncached.fetch(f.t.Context()); !errors.Is(err, ErrCompacted) {
				f.t.Errorf("a late stub gets %v", err)
			}

			other := f.watch(Request{Key: []byte("some"), Resume: true})
			other.want(0, 0)
			other.want(later, 1)
		})
	}
}

func TestWatchersCatchMutants(t *testing.T) {
	testutil.SkipInPlainRun(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "a short touch in the log is skipped", Test: "TestShortTouchIsNeverMissed", File: "history.go",
		Old: "case store.Retime:", New: "case store.Retime: if active { return logged, nil, nil }",
	}})
}
