package wal

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/sim"
)

// TestMemberVersion: the first snapshot of a member raises the version, also if it replaces one
// at the same position.
func TestMemberVersion(t *testing.T) {
	d := sim.NewDisk(1)
	if _, _, err := Probe(Options{FS: d}); !errors.Is(err, ErrNoLog) {
		t.Fatal(err)
	}
	for _, member := range []bool{false, true} {
		l := open(t, Options{FS: d, SegmentSize: 4 << 10, Member: member})
		w, err := l.CreateSnapshot()
		noError(t, err)
		noError(t, w.Commit(0, []byte("meta")))
		d = d.Crash()
		l.Close()

		in, err := Inspect(InspectOptions{FS: d})
		noError(t, err)
		got, meta, err := Probe(Options{FS: d})
		if err != nil || got != member || string(meta) != "meta" || in.Control.Version != versionOf(member) {
			t.Errorf("member %v: Probe gives %v, %q, %v; version %d", member, got, meta, err, in.Control.Version)
		}
	}
	if _, err := Open(Options{FS: d}); !errors.Is(err, ErrMember) {
		t.Error(err)
	}
}

func TestExtendedVersion(t *testing.T) {
	d := sim.NewDisk(1)
	for i, step := range []struct {
		Options
		version uint32
	}{{Options{}, 1}, {Options{Extended: true}, 3}, {Options{}, 3}, {Options{Member: true}, 2}} {
		step.FS, step.SegmentSize = d, 4<<10
		l := open(t, step.Options)
		if step.Member {
			w, err := l.CreateSnapshot()
			noError(t, err)
			noError(t, w.Commit(0, nil))
		}
		d = d.Crash()
		l.Close()
		in, err := Inspect(InspectOptions{FS: d})
		if noError(t, err); in.Control.Version != step.version {
			t.Errorf("step %d leaves version %d, want %d", i, in.Control.Version, step.version)
		}
	}
}

func TestMemberIsFullBeforeItRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var free atomic.Int64
		free.Store(spaceSlack + memberSlack)
		l := open(t, Options{FS: sim.NewDisk(1), SegmentSize: 4 << 10, Member: true, freeSpace: free.Load})
		defer l.Close()
		if !l.Full() {
			t.Error("the log is not full")
		}
		noError(t, l.Sync(appendByte(t, l)))
		free.Store(1 << 30)
		time.Sleep(2 * spaceCheckInterval)
		if l.Full() {
			t.Error("the log is still full")
		}
	})
}
