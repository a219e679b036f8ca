package wal

import (
	"bytes"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/sim"
)

func TestRecentEqualsTheSegment(t *testing.T) {
	rng := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	noise := rand.NewChaCha8([32]byte{})
	r := recent{ring: make([]byte, recentSize)}
	for segment := uint64(1); segment <= 2; segment++ {
		file := make([]byte, segmentHeaderSize)
		for len(file) < 3*recentSize {
			batch := make([]byte, 1+rng.IntN(recentSize/8))
			noise.Read(batch)
			r.unread = 0
			r.add(segment, int64(len(file)), batch)
			file = append(file, batch...)

			start := max(segmentHeaderSize, len(file)-recentSize)
			for _, offset := range []int{start - 1, start, rng.IntN(len(file))} {
				got := make([]byte, len(file)-offset)
				found := r.read(segment, int64(offset), got)
				if found != (offset >= start) || found && !bytes.Equal(got, file[offset:]) {
					t.Fatalf("at %d of %d bytes, a wrong read; found: %t", offset, len(file), found)
				}
				if r.read(segment, int64(offset+1), got) || r.read(segment-1, int64(offset), got) {
					t.Fatal("a read beyond the end, or of another segment, has succeeded")
				}
			}
		}
	}
}

func TestFollowingReaderReadsNoBatchFromTheDisk(t *testing.T) {
	disk := sim.NewDisk(1)
	var reads atomic.Int64
	disk.Hold = func(op, name string) {
		if op == "read" && name == segmentName(1) {
			reads.Add(1)
		}
	}
	l := open(t, Options{FS: disk, SegmentSize: 8 * recentSize})
	defer l.Close()
	reader := l.NewReader(1)
	follow := func(records int) (batchReads int64) {
		appendSynced(t, l, records)
		reads.Store(0)
		if _, got := readPositions(t, reader, records+1); len(got) != records {
			t.Fatalf("%d of %d records were read", len(got), records)
		}
		return reads.Load() - 1 // the header of the segment
	}
	wantMemory := func(when string, want int) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if got := len(l.recent.ring); got != want {
			t.Errorf("%s, the log keeps %d bytes, want %d", when, got, want)
		}
	}
	const recordsPerRing = recentSize / 100
	follow(1)
	wantMemory("after a single read", 0)
	follow(1)
	for range 8 {
		if n := follow(recordsPerRing / 4); n != 0 {
			t.Errorf("%d reads have reached the disk", n)
		}
	}
	wantMemory("while it is followed", recentSize)
	follow(2 * recordsPerRing)
	wantMemory("after the reader has fallen behind", 0)
}
