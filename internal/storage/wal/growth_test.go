package wal

import (
	"slices"
	"testing"

	"weensydb/sim"
)

// segmentSizes lists the sizes of the segments on d, in order.
func segmentSizes(t *testing.T, d *sim.Disk) (sizes []int) {
	numbers, _, err := listFiles(d)
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range numbers {
		sizes = append(sizes, len(d.Content(segmentName(n)))>>10)
	}
	return sizes
}

// provide lets the allocator of a manual log finish its work.
func provide(l *Log) {
	for wanted, full := l.wantsSegment(); wanted && !full; wanted, full = l.wantsSegment() {
		l.addSegment()
	}
}

func growingLog(t *testing.T, d *sim.Disk) *Log {
	l := open(t, Options{FS: d, MinSegmentSize: 1 << 10, SegmentSize: 24 << 10, manual: true})
	provide(l)
	return l
}

func TestSegmentsGrow(t *testing.T) {
	d := sim.NewDisk(1)
	l := growingLog(t, d)
	defer l.Close()
	if got := segmentSizes(t, d); !slices.Equal(got, []int{1, 1}) {
		t.Errorf("a new log has segments of %v KiB", got)
	}
	for range 300 {
		r, v := l.Reserve(100, 0)
		if v != OK {
			t.Fatal(v)
		}
		l.Append(r, 0, 0, 0, Bytes(make([]byte, 100)))
		l.step()
		provide(l)
	}
	if got, want := segmentSizes(t, d), []int{1, 1, 2, 4, 8, 16, 24, 24}; !slices.Equal(got, want) {
		t.Errorf("segments of %v KiB, want %v", got, want)
	}
}

// TestGrowthOnSmallDisk writes to a disk that has space for only one segment of the final size.
func TestGrowthOnSmallDisk(t *testing.T) {
	d := sim.NewDisk(1)
	l := growingLog(t, d)
	defer l.Close()
	d.SetCapacity(d.Used() + 40<<10)
	for i := range 2000 {
		r, v := l.Reserve(100, 0)
		if v != OK {
			t.Fatalf("record %d: %v, with segments of %v KiB", i, v, segmentSizes(t, d))
		}
		position := l.Append(r, 0, 0, 0, Bytes(make([]byte, 100)))
		l.step()
		if l.Cramped() {
			w, err := l.CreateSnapshot()
			if err == nil {
				err = w.Commit(position, nil)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if wanted, _ := l.wantsSegment(); wanted {
			l.addSegment()
		}
	}
}

func TestLargeRecordInSmallSegments(t *testing.T) {
	d := sim.NewDisk(1)
	l := growingLog(t, d)
	size := MaxPayload(l.options.SegmentSize)
	if _, v := l.Reserve(size, 0); v != Wait {
		t.Fatalf("the largest record: %v, want to wait", v)
	}
	woken := false
	l.WhenRoom(size, 0, func() { woken = true })

	d.SetCapacity(d.Used() + 4<<10)
	provide(l)
	if _, v := l.Reserve(size, 0); v != Full || !woken {
		t.Fatalf("on a full disk: %v, woken %v", v, woken)
	}
	if r, v := l.Reserve(100, 0); v != OK {
		t.Fatalf("a small record on a full disk: %v", v)
	} else {
		l.Append(r, 0, 0, 0, Bytes(make([]byte, 100)))
	}

	d.SetCapacity(0)
	l.addSegment()
	r, v := l.Reserve(size, 0)
	if v != OK {
		t.Fatalf("with free space: %v", v)
	}
	l.Append(r, 0, 0, 0, Bytes(make([]byte, size)))
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	var found []int
	open(t, Options{FS: d, OnRecord: func(r Record) error {
		found = append(found, len(r.Payload))
		return nil
	}, SegmentSize: 1 << 10}).Close()
	if !slices.Equal(found, []int{100, size}) {
		t.Errorf("recovered records of %v bytes", found)
	}
}
