package wal

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/sim"
)

// crashWhileRaising crashes a log at each operation of the disk after RaiseLog. It returns an error if the next
// record survives without the version.
func crashWhileRaising(t *testing.T, mode Mode) (fault error) {
	for seed := range uint64(10) {
		for steps, crashed := 0, true; crashed && fault == nil; steps++ {
			synctest.Test(t, func(t *testing.T) {
				d := sim.NewDisk(seed)
				l := open(t, Options{FS: d, SegmentSize: 4 << 10, Mode: mode})
				noError(t, l.Sync(appendByte(t, l)))
				synctest.Wait()
				room := reserve(t, l, 1)
				d.CrashAfter(steps)
				l.Raise(RaisedVersion)
				position := l.Append(room, 0, 0, 0, Bytes{2})
				crashed = l.Sync(position) != nil
				d = d.Crash()
				l.Close()
				in, err := Inspect(InspectOptions{FS: d})
				noError(t, err)
				if survived := in.Recovery.Last == position; (survived || !crashed) && in.Control.Version != RaisedVersion {
					fault = fmt.Errorf("seed %d, step %d: the record is in a log of version %d", seed, steps, in.Control.Version)
				}
			})
		}
	}
	return fault
}

func TestVersionIsRaisedBeforeTheRecord(t *testing.T) {
	inEveryMode(t, func(t *testing.T, mode Mode) { noError(t, crashWhileRaising(t, mode)) })
}

func TestVersionIsRaisedBeforeTheRecordCatches(t *testing.T) {
	mutants.Run(t, "the version is raised late", func() {
		if crashWhileRaising(t, Always) == nil {
			t.Error("the mutant is not caught")
		}
	})
}

func wantControlVersion(t *testing.T, d *sim.Disk, want uint32) {
	t.Helper()
	in, err := Inspect(InspectOptions{FS: d})
	noError(t, err)
	if in.Control.Version != want {
		t.Errorf("the control file has version %d, want %d", in.Control.Version, want)
	}
}

func TestRaiseWaitsForSpace(t *testing.T) {
	withCOWLog(t, func(t *testing.T, d *cowDisk, l *Log) {
		d.full.Store(true)
		l.Raise(RaisedVersion)
		position := appendByte(t, l)
		time.Sleep(time.Minute) // virtual
		if l.Stable() >= position || l.Err() != nil {
			t.Fatalf("on a full disk, position %d is stable, with the error %v", l.Stable(), l.Err())
		}
		d.full.Store(false)
		waitStable(l, position)
		noError(t, l.Close())
		wantControlVersion(t, d.Disk, RaisedVersion)
		noError(t, open(t, Options{FS: d.Disk, SegmentSize: 4 << 10, Extended: true}).Close())
		wantControlVersion(t, d.Disk, RaisedVersion)
	})
}

func TestCopiesOfASnapshotKeepItsVersion(t *testing.T) {
	for _, version := range []byte{formatVersion, RaisedVersion} {
		produce := func(block func([]byte) error) (err error) {
			if version == RaisedVersion {
				err = RaiseSnapshot(block)
			}
			return errors.Join(err, block([]byte("block")))
		}
		l := open(t, Options{FS: sim.NewDisk(1), SegmentSize: 4 << 10, Member: true})
		defer l.Close()
		w, err := l.CreateSnapshot()
		noError(t, err)
		noError(t, errors.Join(produce(w.Block), w.Commit(0, nil)))
		s, err := l.OpenSnapshot()
		noError(t, err)
		defer s.Close()
		if !s.Member || s.Raised != (version == RaisedVersion) {
			t.Errorf("version %d: the member's snapshot is %+v", version, s.SnapshotInfo)
		}

		var converted, copied, joined bytes.Buffer
		backup, size, err := s.AsBackup(0, 0, 0, nil)
		noError(t, err)
		same := func(meta []byte) ([]byte, error) { return meta, nil }
		noError(t, CopyBackup(&copied, io.TeeReader(backup, &converted), "backup", same))
		var whole Joined
		whole.Add(bytes.NewReader(copied.Bytes()), size)
		noError(t, whole.Write(&joined))
		for _, b := range []*bytes.Buffer{&converted, &copied, &joined} {
			if got := b.Bytes()[8]; got != version || int64(b.Len()) != size {
				t.Errorf("a backup has version %d and %d bytes, want %d and %d", got, b.Len(), version, size)
			}
			d := sim.NewDisk(1)
			_, err := RestoreTo(RestoreOptions{FS: d}, b)
			noError(t, err)
			wantControlVersion(t, d, uint32(version))
		}
	}
}

func TestStreamCannotBeRaisedLate(t *testing.T) {
	err := WriteBackup(io.Discard, Backup{}, func(block func([]byte) error) error {
		noError(t, block([]byte("block")))
		return RaiseSnapshot(block)
	})
	if !errors.Is(err, errHeaderSent) {
		t.Errorf("got %v", err)
	}
}
