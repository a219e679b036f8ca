package wal

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"weensydb/sim"
)

// TestRestoreFails: where a restore has failed, or was killed, no empty log begins. The next
// restore may succeed.
func TestRestoreFails(t *testing.T) {
	s, name := snapshotSample(t)
	whole := s.disk.Content(name)
	for _, failure := range []func(*sim.Disk){
		func(d *sim.Disk) {
			if _, err := RestoreTo(RestoreOptions{FS: d, Path: "backup"}, bytes.NewReader(whole[:len(whole)-1])); err == nil {
				t.Error("half a backup is restored")
			}
		},
		func(d *sim.Disk) { d.SetContent(temporarySnapshot, whole[:len(whole)/2]) },
	} {
		d := sim.NewDisk(1)
		failure(d)
		if l, err := Open(Options{FS: d, SegmentSize: 4 << 10}); !errors.Is(err, ErrRestore) {
			t.Errorf("a log begins: %v, %v", l, err)
		}
		if _, err := RestoreTo(RestoreOptions{FS: d, Path: "backup"}, bytes.NewReader(whole)); err != nil {
			t.Error("restored again:", err)
		}
		open(t, Options{FS: d, SegmentSize: 4 << 10}).Close()
	}
}

func TestFirstOpenAfterRestoreReportsNoCrash(t *testing.T) {
	s, name := snapshotSample(t)
	d := sim.NewDisk(1)
	_, err := RestoreTo(RestoreOptions{FS: d}, bytes.NewReader(s.disk.Content(name)))
	noError(t, err)
	for _, crashed := range []bool{false, true} {
		var log strings.Builder
		open(t, Options{FS: d, SegmentSize: 4 << 10, manual: true, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		if strings.Contains(log.String(), "was not closed") != crashed {
			t.Errorf("crashed=%v, but the server log is %q", crashed, &log)
		}
		d = d.Crash()
	}
}

func TestRestoresIssueDifferentNumbers(t *testing.T) {
	s, name := snapshotSample(t)
	var first [2]uint64
	for i := range first {
		d := sim.NewDisk(1)
		_, err := RestoreTo(RestoreOptions{FS: d}, bytes.NewReader(s.disk.Content(name)))
		noError(t, err)
		first[i] = open(t, Options{FS: d, SegmentSize: 4 << 10, manual: true}).NextPosition()
	}
	if first[0] == first[1] {
		t.Errorf("both continue at position %d", first[0])
	}
}
