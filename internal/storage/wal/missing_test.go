package wal

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/sim"
)

var noError = testutil.Must

func snapshotAll(l *Log) error {
	w, err := l.CreateSnapshot()
	if err != nil {
		return err
	}
	return w.Commit(l.NextPosition()-1, nil)
}

// awaitSpare returns when the log has no more writes of its own to make.
func awaitSpare(t *testing.T, l *Log) {
	t.Helper()
	testutil.Eventually(t, "a recorded spare", func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return len(l.spares) > 0 && !l.controlStale()
	})
}

func TestMissingFilesAreDamage(t *testing.T) {
	segments := []string{segmentName(1), segmentName(2), segmentName(3)}
	for _, clean := range []bool{false, true} {
		for _, names := range [][]string{segments[2:], segments[1:], segments, segments[:1], {snapshotName(1)}, {controlName}} {
			d := sim.NewDisk(1)
			l := open(t, Options{FS: d, SegmentSize: 1 << 10, manual: true})
			for i := range segments {
				if i > 0 {
					l.addSegment()
				}
				noError(t, l.Sync(l.Append(reserve(t, l, 800), 0, 0, 0, make(Bytes, 800))))
				if i == 0 {
					noError(t, snapshotAll(l))
				}
			}
			if clean {
				noError(t, l.Close())
			}
			d = d.Crash()
			for _, name := range names {
				noError(t, d.Remove(name))
			}
			_, inspected := Inspect(InspectOptions{FS: d})
			_, opened := Open(Options{FS: d, Logger: quiet, manual: true})
			for _, err := range []error{inspected, opened} {
				if damage, ok := errors.AsType[*DamageError](err); !ok || damage.File != names[0] {
					t.Errorf("clean=%v, without %v: %v", clean, names, err)
				}
			}
		}
	}
}

func TestLegacyLogWithoutSpare(t *testing.T) {
	for _, c := range []struct{ legacy, spare, want bool }{{true, false, true}, {true, true, false}, {false, false, false}} {
		d := sim.NewDisk(1)
		l := open(t, Options{FS: d, SegmentSize: 1 << 10, manual: true})
		noError(t, l.Sync(l.Append(reserve(t, l, 800), 0, 0, 0, make(Bytes, 800))))
		if c.spare {
			l.addSegment()
		}
		l.control.legacy = c.legacy
		noError(t, l.control.save(l.controlFile))
		for _, want := range []bool{c.want, false} { // Open upgrades the control file
			d = d.Crash()
			in, err := Inspect(InspectOptions{FS: d})
			noError(t, err)
			var log strings.Builder
			_, err = Open(Options{FS: d, Logger: slog.New(slog.NewTextHandler(&log, nil)), manual: true})
			noError(t, err)
			if in.Recovery.MayLackSegments != want || strings.Contains(log.String(), "may be missing") != want {
				t.Errorf("%+v: want %v, got %+v and %q", c, want, in.Recovery, &log)
			}
		}
	}
}
