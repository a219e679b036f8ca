package wal

import (
	"errors"
	"io"
	"syscall"
	"testing"

	"weensydb/sim"
)

// TestReplaceOpenSnapshot: as on Windows, a file that is open cannot be replaced.
func TestReplaceOpenSnapshot(t *testing.T) {
	d := &windowsDisk{Disk: sim.NewDisk(1), open: map[string]int{}}
	var meta string
	o := Options{FS: d, SegmentSize: 1 << 10, manual: true, OnSnapshot: func(s *Snapshot) error { meta = string(s.Meta); return nil }}
	l := open(t, o)
	position := appendByte(t, l)
	l.step()
	commit := func(meta string) {
		w, err := l.CreateSnapshot()
		noError(t, err)
		noError(t, w.Commit(position, []byte(meta)))
	}
	var readers []*Snapshot
	for _, meta := range []string{"first", "second", "third"} {
		commit(meta)
		s, err := l.OpenSnapshot()
		noError(t, err)
		if readers = append(readers, s); string(s.Meta) != meta {
			t.Errorf("opened %q, want %q", s.Meta, meta)
		}
	}
	for _, s := range readers {
		_, err := VerifySnapshot(io.NewSectionReader(s, 0, s.Size), s.Name, 1)
		noError(t, errors.Join(err, s.Close()))
	}
	d.Disk = d.Crash()
	if l = open(t, o); meta != "third" {
		t.Errorf("recovered from %q", meta)
	}
	commit("fourth")
	if ids, err := listSnapshots(d); err != nil || len(ids) != 1 {
		t.Errorf("snapshots %v, error %v", ids, err)
	}
}

type windowsDisk struct {
	*sim.Disk
	open map[string]int
}

type windowsFile struct {
	File
	closed func()
}

func (f windowsFile) Close() error { f.closed(); return nil }

func (d *windowsDisk) Open(name string) (File, error) {
	f, err := d.Disk.Open(name)
	if err != nil {
		return nil, err
	}
	d.open[name]++
	return windowsFile{f, func() { d.open[name]-- }}, nil
}

func (d *windowsDisk) Rename(from, to string) error {
	if d.open[from]+d.open[to] > 0 {
		return syscall.EBUSY
	}
	return d.Disk.Rename(from, to)
}
