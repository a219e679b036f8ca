package wal

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/sim"
)

// openWithAppendix returns a log whose appendix has the blocks that begin with "note".
func openWithAppendix(t *testing.T, member bool) *Log {
	isNote := func(block []byte) bool { return bytes.HasPrefix(block, []byte("note")) }
	return open(t, Options{FS: sim.NewDisk(1), SegmentSize: 4 << 10, Member: member, InAppendix: isNote})
}

// writeBlocks passes on some blocks. An empty one raises the version.
func writeBlocks(block func([]byte) error, blocks ...string) (err error) {
	for _, b := range blocks {
		err = errors.Join(err, block([]byte(b)))
	}
	return err
}

func snapshotOfBlocks(t *testing.T, l *Log, blocks ...string) *Snapshot {
	w, err := l.CreateSnapshot()
	noError(t, err)
	noError(t, errors.Join(writeBlocks(w.Block, blocks...), w.Commit(0, []byte("meta"))))
	s, err := l.OpenSnapshot()
	noError(t, err)
	return s
}

func wantFile(t *testing.T, name string, file []byte, version byte, want []string) {
	t.Helper()
	var got []string
	_, _, err := ReadSnapshot(bytes.NewReader(file), name, 1, func(raw []byte) error {
		got = append(got, string(raw))
		return nil
	})
	want = slices.DeleteFunc(slices.Clone(want), func(b string) bool { return b == "" })
	if err != nil || file[8] != version || !slices.Equal(got, want) {
		t.Errorf("%s has version %d and the blocks %.10q (%v), want %d and %.10q", name, file[8], got, err, version, want)
	}
}

func TestBackupsOmitTheAppendix(t *testing.T) {
	notes := []string{"note" + strings.Repeat("s", 1000), "note"}
	for _, c := range []struct {
		items   []string
		version byte
		member  bool
	}{
		{nil, formatVersion, false},
		{[]string{"a", strings.Repeat("b", 1000)}, formatVersion, true},
		{[]string{"", "a"}, RaisedVersion, false},
		{[]string{"", "a"}, RaisedVersion, true},
	} {
		l, all := openWithAppendix(t, c.member), slices.Concat(c.items, notes)
		defer l.Close()
		s := snapshotOfBlocks(t, l, all...)
		defer s.Close()
		if s.Member != c.member || s.Raised != (c.version == RaisedVersion) {
			t.Errorf("%+v: the snapshot is %+v", c, s.SnapshotInfo)
		}
		file, err := io.ReadAll(io.NewSectionReader(s, 0, s.Size))
		noError(t, err)
		wantFile(t, "the snapshot", file, NotesVersion, all)

		backup, size, err := s.AsBackup(0, 0, 0, nil)
		noError(t, err)
		converted, err := io.ReadAll(backup)
		if noError(t, err); int64(len(converted)) != size {
			t.Errorf("the backup has %d bytes, want %d", len(converted), size)
		}
		wantFile(t, "the backup", converted, c.version, c.items)

		var streamed, copied bytes.Buffer
		noError(t, l.StreamBackup(1, &streamed, func(block func([]byte) error) (_, _ uint64, _ []byte, err error) {
			return 0, 0, nil, writeBlocks(block, all...)
		}))
		wantFile(t, "the stream", streamed.Bytes(), c.version, c.items)
		if !c.member {
			same := func(meta []byte) ([]byte, error) { return meta, nil }
			noError(t, CopyBackup(&copied, bytes.NewReader(file), "snapshot", same))
			wantFile(t, "the copy", copied.Bytes(), c.version, c.items)
		}
	}
}

func TestNoBlockFollowsTheAppendix(t *testing.T) {
	l := openWithAppendix(t, false)
	defer l.Close()
	w, err := l.CreateSnapshot()
	noError(t, err)
	if writeBlocks(w.Block, "note", "item") == nil || w.Commit(0, nil) == nil {
		t.Error("a snapshot has an item that its backups would lack")
	}
}

// lastVisited returns the block whose visit ends last, if that of an item is slow.
func lastVisited(t *testing.T) (last string) {
	synctest.Test(t, func(t *testing.T) {
		l := openWithAppendix(t, true)
		defer l.Close()
		s := snapshotOfBlocks(t, l, "item", "note")
		defer s.Close()
		var mu sync.Mutex
		_, _, err := ReadSnapshot(io.NewSectionReader(s, 0, s.Size), "snapshot", 2, func(raw []byte) error {
			if string(raw) == "item" {
				time.Sleep(time.Second)
			}
			mu.Lock()
			defer mu.Unlock()
			last = string(raw)
			return nil
		})
		noError(t, err)
	})
	return last
}

func TestAppendixIsReadLast(t *testing.T) {
	if last := lastVisited(t); last != "note" {
		t.Errorf("the last block is %q", last)
	}
}

func TestAppendixIsReadLastCatches(t *testing.T) {
	mutants.Run(t, "the appendix overtakes a block", func() {
		if lastVisited(t) == "note" {
			t.Error("the mutant is not caught")
		}
	})
}
