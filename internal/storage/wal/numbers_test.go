package wal

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"weensydb/sim"
)

// TestChainedRestores restores each backup and takes the next one from the result.
func TestChainedRestores(t *testing.T) { synctest.Test(t, chainRestores) }

// chainRestores runs with a clock that is too early to raise positions.
func chainRestores(t *testing.T) {
	d := sim.NewDisk(1)
	for restores := 0; restores <= 256; restores++ {
		var log strings.Builder
		l := open(t, Options{FS: d, SegmentSize: 1 << 10, manual: true, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		position := l.Append(reserve(t, l, 1), 0, 0, 0, Bytes{1})
		if position >= 1<<48 {
			t.Fatalf("position %d after %d restores", position, restores)
		}
		noError(t, snapshotAll(l))
		noError(t, l.Close())
		backup := d.Content(snapshotName(position))
		d = sim.NewDisk(1)
		_, err := RestoreTo(RestoreOptions{FS: d}, bytes.NewReader(backup))
		if warned := strings.Contains(log.String(), "positions are running out"); warned != (err != nil) {
			t.Errorf("after %d restores: warned: %v, but the next restore returns %v", restores, warned, err)
		}
		if err == nil {
			continue
		}
		if !errors.Is(err, ErrExhausted) || restores != 255 {
			t.Errorf("after %d restores: %v", restores, err)
		}
		if _, err := Open(Options{FS: d, Logger: quiet}); !errors.Is(err, ErrRestore) {
			t.Errorf("Open after the refused restore: %v", err)
		}
		return
	}
}

// TestNumbersExhausted opens logs just below the limit, and beyond it, where a
// restore by version 0.1.0 can have put them.
func TestNumbersExhausted(t *testing.T) {
	for _, c := range []struct {
		positions, ids uint64
		want           int // records that are accepted
	}{{maxNumber - 2, 0, 2}, {0, maxNumber - 1, 1}, {maxNumber + restoreGap, 0, 0}} {
		d := sim.NewDisk(1)
		start := control{version: formatVersion, identity: 1, cutoff: cutoff{oldest: 1}, positions: c.positions, ids: c.ids}
		file, err := start.create(d)
		noError(t, err)
		noError(t, file.Close())
		l := open(t, Options{FS: d, SegmentSize: 1 << 10, manual: true})
		for range c.want {
			room, v := l.Reserve(1, 1)
			if v != OK {
				t.Fatalf("%+v: got %v below the limit", c, v)
			}
			_, room = l.ID(room)
			l.Append(room, 0, 0, 0, Bytes{1})
		}
		if _, v := l.Reserve(1, 1); v != Full {
			t.Errorf("%+v: got %v at the limit, want %v", c, v, Full)
		}
		noError(t, l.Close())
		in, err := Inspect(InspectOptions{FS: d})
		if err != nil || in.Recovery.Records != int64(c.want) {
			t.Errorf("%+v: recovered %+v, %v", c, in.Recovery, err)
		}
	}
}
