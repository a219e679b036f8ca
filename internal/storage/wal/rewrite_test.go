package wal

import (
	"errors"
	"slices"
	"syscall"
	"testing"

	"weensydb/sim"
)

// A forgetfulDisk behaves as Linux does: after a failed fsync the data stays readable, and no
// later fsync writes it.
type forgetfulDisk struct {
	*sim.Disk
	failing string              // the file whose next sync fails
	cached  map[string][]extent // writes that only the cache has
}

type extent struct{ from, to int64 }

type forgetfulFile struct {
	File
	disk  *forgetfulDisk
	name  string
	dirty []extent
}

func (d *forgetfulDisk) Open(name string) (File, error) {
	f, err := d.Disk.Open(name)
	if err != nil {
		return nil, err
	}
	return &forgetfulFile{File: f, disk: d, name: name}, nil
}

func (f *forgetfulFile) WriteAt(b []byte, at int64) (int, error) {
	f.dirty = append(f.dirty, extent{at, at + int64(len(b))})
	return f.File.WriteAt(b, at)
}

func (f *forgetfulFile) Sync() error {
	d, dirty := f.disk, f.dirty
	if f.dirty = nil; d.failing == f.name {
		d.failing, d.cached[f.name] = "", dirty
		return syscall.EIO
	}
	d.cached[f.name] = slices.DeleteFunc(d.cached[f.name], func(s extent) bool { return slices.Contains(dirty, s) })
	return f.File.Sync()
}

// reboot loses what only the cache has.
func (d *forgetfulDisk) reboot() {
	for name, spans := range d.cached {
		b := d.Content(name)
		for _, s := range spans {
			clear(b[s.from:s.to])
		}
		d.SetContent(name, b)
	}
}

func TestRestartAfterFailedSync(t *testing.T) {
	for _, name := range []string{segmentName(1), controlName} {
		for _, member := range []bool{false, true} {
			d := &forgetfulDisk{Disk: sim.NewDisk(1), cached: map[string][]extent{}}
			o := Options{FS: d, SegmentSize: 1 << 10, Member: member, manual: true}
			l := open(t, o)
			appendByte(t, l)
			l.step()
			d.failing = name
			appendByte(t, l)
			wantIs(t, l.Close(), syscall.EIO)

			l = open(t, o)
			last := appendByte(t, l)
			noError(t, l.Close())
			if len(d.cached[name]) > 0 {
				t.Errorf("%s: the disk lacks %v", name, d.cached[name])
			}
			d.reboot()
			if r := open(t, o).Recovery(); r.Last != last || r.Records != 3 {
				t.Errorf("%s: %+v, want 3 records up to position %d", name, r, last)
			}
		}
	}
}

// TestRewriteWithoutSpace: a full copy-on-write disk opens only if it has the last batch.
func TestRewriteWithoutSpace(t *testing.T) {
	for _, lost := range []bool{false, true} {
		s := newSample(t, false)
		d, name := s.disk, segmentName(1)
		d.Refuse = func(op, _ string) error {
			if op != "write" {
				return nil
			} else if lost {
				d.SetContent(name, blank(int(s.batches[2]))(d.Content(name)))
			}
			return syscall.ENOSPC
		}
		o := s.options(new([]Record))
		o.freeSpace = func() int64 { return 0 }
		if _, err := Open(o); lost != (err != nil) {
			t.Errorf("lost is %t: %v", lost, err)
		}
	}
}

func wantIs(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
}
