package wal

import (
	"errors"
	"sync/atomic"
	"syscall"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/sim"
)

// refuseOnce makes d fail the next such operation whenever the result is set to true.
func refuseOnce(d *sim.Disk, op, name string, err error) *atomic.Bool {
	refusing := new(atomic.Bool)
	d.Refuse = func(o, n string) error {
		if o == op && n == name && refusing.CompareAndSwap(true, false) {
			return err
		}
		return nil
	}
	return refusing
}

// TestFailure: a write or a sync that the disk refuses is final, even if the disk
// would go on: nothing becomes stable any more.
func TestFailure(t *testing.T) {
	for _, op := range []string{"write", "sync"} {
		for _, name := range []string{segmentName(1), temporaryName, controlName} {
			t.Run(op+" "+name, func(t *testing.T) {
				d := sim.NewDisk(1)
				refusing := refuseOnce(d, op, name, syscall.EIO)
				l := open(t, Options{FS: d, SegmentSize: 1 << 10, claimBlock: 16})
				testutil.Eventually(t, "a spare", func() bool { wanted, _ := l.wantsSegment(); return !wanted })
				produce(t, l, 1, 1)
				refusing.Store(true)
				var woken atomic.Int64
				var last uint64
				room, v := awaitRoom(l, 100)
				for ; v == OK; room, v = awaitRoom(l, 100) {
					last = l.Append(room, 0, 0, 0, make(Bytes, 100))
					l.WhenStable(last, func() { woken.Add(1) })
				}
				if v != Broken {
					t.Fatal(v)
				}
				<-l.Failed()
				stable := l.Stable()
				if !errors.Is(l.Err(), syscall.EIO) || stable >= last && name != temporaryName && name != controlName {
					t.Errorf("stable %d of %d, %v", stable, last, l.Err())
				}
				if err := l.Close(); !errors.Is(err, syscall.EIO) {
					t.Error("close:", err)
				}
				if l.Stable() != stable || woken.Load() > int64(last) {
					t.Error("something became stable after the failure")
				}
				l = open(t, Options{FS: d, SegmentSize: 1 << 10})
				if l.Recovery().Last < stable || l.Recovery().Clean {
					t.Errorf("%+v, stable was %d", l.Recovery(), stable)
				}
				l.Close()
			})
		}
	}
}

// TestDiskFull: without room for a segment, records are refused that do not fit
// those at hand; a restart works; and when there is room, the log goes on by
// itself.
func TestDiskFull(t *testing.T) {
	d := sim.NewDisk(1)
	const size = 1 << 10
	const capacity = controlFileSize + 2*size + 100
	d.SetCapacity(capacity)
	o := Options{FS: d, SegmentSize: size}
	var taken int
	fillUp := func(l *Log) {
		room, v := awaitRoom(l, 100)
		for ; v == OK; room, v = awaitRoom(l, 100) {
			waitStable(l, l.Append(room, 0, 0, 0, make(Bytes, 100)))
			taken++
		}
		if v != Full {
			t.Fatal(v, l.Err())
		}
	}
	l := open(t, o)
	fillUp(l)
	if taken < 8 {
		t.Fatalf("only %d records in two segments", taken)
	}
	if err := l.Close(); err != nil {
		t.Fatal("closing on a full disk:", err)
	}
	l = open(t, o)
	if l.Recovery().Records != int64(taken) {
		t.Fatalf("%+v", l.Recovery())
	}
	fillUp(l)
	d.SetCapacity(capacity + 10*size)
	awaitVerdict(t, l, 100, OK)
	produce(t, l, 1, 5)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestFullFromTheStart: a log whose first segment finds no room says so, is closed
// and opened again, and gets on when there is room.
func TestFullFromTheStart(t *testing.T) {
	d := sim.NewDisk(1)
	d.SetCapacity(controlFileSize + 100)
	o := Options{FS: d, SegmentSize: 1 << 10}
	for range 2 {
		l := open(t, o)
		if _, v := l.Reserve(10, 0); v != Full {
			t.Fatal(v)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
	d.SetCapacity(0)
	l := open(t, o)
	produce(t, l, 1, 20)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}
