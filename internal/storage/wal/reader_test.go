package wal

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/sim"
)

// payloadAt is the payload that these tests give to the record at a position.
func payloadAt(position uint64) []byte {
	return bytes.Repeat([]byte{byte(position)}, int(position*37%200))
}

// appendSynced appends n records, and returns the last position once it is synced.
func appendSynced(t *testing.T, l *Log, n int) (last uint64) {
	t.Helper()
	for range n {
		payload := payloadAt(l.NextPosition())
		last = l.Append(reserve(t, l, len(payload)), 0, 0, 0, Bytes(payload))
	}
	if err := l.Sync(last); err != nil {
		t.Fatal(err)
	}
	return last
}

// readPositions reads a few records at a time to the end. It returns their positions, and the one before them.
func readPositions(t *testing.T, r *Reader, step int) (before uint64, positions []uint64) {
	t.Helper()
	for n := step; n == step; {
		n = 0
		err := r.Read(func(record Record, previous uint64) bool {
			if n == step {
				return false
			}
			if n++; len(positions) == 0 {
				before = previous
			} else if last := positions[len(positions)-1]; previous != last {
				t.Errorf("position %d follows %d, but its predecessor is given as %d", record.Position, last, previous)
			}
			if !bytes.Equal(record.Payload, payloadAt(record.Position)) {
				t.Errorf("position %d has the wrong payload", record.Position)
			}
			positions = append(positions, record.Position)
			return true
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return before, positions
}

func TestReaderAcrossSnapshotsAndRestarts(t *testing.T) {
	const retain = 3 << 10
	rng, disk := rand.New(rand.NewPCG(testutil.Seed(t), 0)), sim.NewDisk(1)
	options := func() Options { return Options{FS: disk, Mode: None, SegmentSize: 2 << 10, Retain: retain} }
	l, all, dropped := open(t, options()), []uint64{0}, false
	for range 200 {
		n := 1 + rng.IntN(12)
		for last := appendSynced(t, l, n); n > 0; n-- {
			all = append(all, last+1-uint64(n))
		}
		switch rng.IntN(10) {
		case 0, 1:
			if err := snapshotOf(l); err != nil {
				t.Fatal(err)
			}
		case 2:
			disk = disk.Crash()
			fallthrough
		case 3:
			l.Close()
			l = open(t, options())
		}
		i := len(all) - 1 - rng.IntN(min(len(all)-1, 80))
		before, got := readPositions(t, l.NewReader(all[i]), 1+rng.IntN(5))
		first, size := len(all)-len(got), 0
		for _, position := range got {
			size += len(payloadAt(position)) + batchHeaderSize + segmentHeaderSize
		}
		if first < i || got[0] != all[first] || before != all[first-1] || first > i && size < retain {
			t.Fatalf("from %d: %v after %d, but the log had %v", all[i], got, before, all[i-1:])
		}
		dropped = dropped || first > i
	}
	if l.Close(); !dropped {
		t.Error("no segment was ever dropped")
	}
}

func TestReaderSkipsRemovedSegments(t *testing.T) {
	disk := sim.NewDisk(1)
	var beforeOpen func()
	disk.Hold = func(op, name string) {
		if op == "open" && name == segmentName(1) && beforeOpen != nil {
			beforeOpen()
		}
	}
	l := open(t, Options{FS: disk, SegmentSize: 1 << 10})
	defer l.Close()
	last := appendSynced(t, l, 50)
	beforeOpen = func() {
		if err := snapshotOf(l); err != nil {
			t.Error(err)
		}
	}
	if before, got := readPositions(t, l.NewReader(1), 100); before == 0 || got[0] != before+1 || got[len(got)-1] != last {
		t.Errorf("read %v after %d", got, before)
	}
}

func TestReaderSeesOnlySyncedRecords(t *testing.T) {
	l := open(t, Options{FS: sim.NewDisk(1), Mode: None, SegmentSize: 1 << 20})
	defer l.Close()
	r := l.NewReader(1)
	l.Append(reserve(t, l, 200), 0, 0, 0, Bytes(payloadAt(1)))
	_, early := readPositions(t, r, 10)
	if len(early) > 0 { // a writer that wakes up to update the control file also syncs what it finds
		testutil.Eventually(t, "the record that was read is synced without a request", func() bool { return l.lastSynced() == 1 })
	}
	appendSynced(t, l, 1)
	if _, got := readPositions(t, r, 10); len(early)+len(got) != 2 {
		t.Errorf("read %v before the sync and %v after it", early, got)
	}
}

func TestReaderDetectsCorruption(t *testing.T) {
	for _, at := range []int64{10, segmentHeaderSize + 10, segmentHeaderSize + batchHeaderSize + 10} {
		disk := sim.NewDisk(1)
		l := open(t, Options{FS: disk, SegmentSize: 1 << 10})
		appendSynced(t, l, 3)
		file, err := disk.Open(segmentName(1))
		if err == nil {
			_, err = file.WriteAt([]byte{0xee}, at)
		}
		if err != nil {
			t.Fatal(err)
		}
		err = l.NewReader(1).Read(func(Record, uint64) bool { return false })
		if _, ok := errors.AsType[*DamageError](err); !ok {
			t.Errorf("byte %d: %v", at, err)
		}
		l.Close()
	}
}

func TestFullDiskReleasesRetainedSegments(t *testing.T) {
	disk := sim.NewDisk(1)
	l := open(t, Options{FS: disk, SegmentSize: 1 << 10, Retain: 1 << 20})
	defer l.Close()
	appendSynced(t, l, 100)
	if err := snapshotOf(l); err != nil {
		t.Fatal(err)
	}
	if before, _ := readPositions(t, l.NewReader(1), 100); before != 0 {
		t.Fatalf("the log begins after %d", before)
	}
	disk.SetCapacity(disk.Used())
	testutil.Eventually(t, "the disk is full", func() bool {
		if room, verdict := l.Reserve(200, 0); verdict == OK {
			l.Append(room, 0, 0, 0, Bytes(payloadAt(l.NextPosition())))
		}
		return l.Cramped()
	})
	if err := snapshotOf(l); err != nil { // it fits only in the space of the retained segments
		t.Fatal(err)
	}
	awaitVerdict(t, l, 200, OK) // the next segment is created in the background
	appendSynced(t, l, 1)
}

// The log still has a spare, as on a follower that appends nothing until it has received a snapshot.
func TestSnapshotThatDoesNotFitReleasesRetainedSegments(t *testing.T) {
	disk := sim.NewDisk(1)
	l := open(t, Options{FS: disk, SegmentSize: 1 << 10, Retain: 1 << 20})
	defer l.Close()
	appendSynced(t, l, 100)
	testutil.Must(t, snapshotOf(l))
	testutil.Eventually(t, "the log has a spare", func() bool {
		wanted, _ := l.wantsSegment()
		return !wanted
	})
	disk.SetCapacity(disk.Used())
	if err := snapshotOf(l); err == nil || l.Full() {
		t.Fatalf("the snapshot has returned %v; the log is full: %t", err, l.Full())
	}
	testutil.Must(t, snapshotOf(l))

	disk.SetCapacity(1 << 30)
	from := l.NextPosition()
	appendSynced(t, l, 100)
	testutil.Must(t, snapshotOf(l))
	if before, _ := readPositions(t, l.NewReader(1), 100); before >= from {
		t.Errorf("the log begins after %d, and has not retained the records from %d", before, from)
	}
}

func TestOpenDoesNotReadRetainedSegments(t *testing.T) {
	options := Options{FS: sim.NewDisk(1), SegmentSize: 1 << 10, Retain: 1 << 20, SkipRetained: true}
	l := open(t, options)
	last := appendSynced(t, l, 200)
	testutil.Must(t, snapshotOf(l))
	testutil.Must(t, l.Close())
	l = open(t, options)
	defer l.Close()
	if read := l.Recovery().Records; read > 20 {
		t.Errorf("Open has read %d records", read)
	}
	testutil.Must(t, snapshotOf(l))
	if _, got := readPositions(t, l.NewReader(1), 100); uint64(len(got)) != last {
		t.Errorf("read %v, want %d records", got, last)
	}
}

func TestNeededRecordsAreRetained(t *testing.T) {
	const records, segment = 300, 1 << 10
	oldest := func(need Need, full bool) uint64 {
		disk := sim.NewDisk(1)
		l := open(t, Options{FS: disk, SegmentSize: segment, SkipRetained: true, Needed: func() Need { return need }})
		defer l.Close()
		appendSynced(t, l, records)
		testutil.Must(t, snapshotOf(l))
		if full {
			disk.SetCapacity(disk.Used())
			snapshotOf(l) // it does not fit, so the next one releases the segments
			testutil.Must(t, snapshotOf(l))
		}
		before, _ := readPositions(t, l.NewReader(1), 100)
		return before
	}
	need := Need{After: 200, Limit: 1 << 20}
	exact := oldest(need, false)
	if exact > need.After || exact < need.After-20 {
		t.Errorf("the log begins after %d", exact)
	}
	if got := oldest(need, true); got <= need.After {
		t.Errorf("on a full disk, the log begins after %d", got)
	}
	if got := oldest(Need{After: 200, Margin: 5 * segment, Limit: 1 << 20}, false); got >= exact || got == 0 {
		t.Errorf("with a margin, the log begins after %d", got)
	}
	if got := oldest(Need{After: 200, Limit: 2 * segment}, false); got <= need.After {
		t.Errorf("with a low limit, the log begins after %d", got)
	}
}
