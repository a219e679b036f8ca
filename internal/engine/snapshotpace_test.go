package engine

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/storage/wal"
	"weensydb/sim"
)

// A steadyLog grows by one byte in each interval.
type steadyLog struct {
	began    time.Time
	interval time.Duration
	full     bool
}

func (l steadyLog) SinceSnapshot() int64 { return 1<<30 + int64(time.Since(l.began)/l.interval) }
func (l steadyLog) Full() bool           { return l.full }

// TestSnapshotPace takes a snapshot to a slow disk in virtual time, while the log grows at a fixed rate.
func TestSnapshotPace(t *testing.T) {
	const (
		items, size = 1000, 4000
		perByte     = 100 * time.Nanosecond // on the disk
	)
	config := testConfig()
	config.Now = func() time.Time { return time.Unix(1e9, 0) } // the same in real and in virtual time
	config.Elapsed = func() time.Duration { return 0 }
	db, err := start(config, wal.Options{FS: sim.NewDisk(1), Mode: wal.None, SegmentSize: 8 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for i := range items {
		if err := do(t.Context(), db.Calls, setRequest(strconv.Itoa(i), make([]byte, size))); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		name        string
		log         steadyLog
		least, most float64 // the snapshot's duration, relative to its time on the disk
	}{
		{"without writes it does not rest", steadyLog{interval: time.Hour}, 1, 1},
		{"it leaves half of the disk's time to the log", steadyLog{interval: 100 * perByte}, 2, 2.2},
		{"it does not rest on a full disk", steadyLog{interval: 100 * perByte, full: true}, 1, 1},
		{"it ends when the log has grown by half of the data", steadyLog{interval: perByte * 5 / 2}, 1.24, 1.26},
		{"it does not rest when it is behind", steadyLog{interval: perByte}, 1, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			var busy time.Duration
			c.log.began = began
			_, saved, err := db.CaptureBeside(c.log, 1, func(block []byte) error {
				took := time.Duration(len(block)) * perByte
				time.Sleep(took)
				busy += took
				return nil
			})
			if err != nil || saved != items {
				t.Fatalf("%d items were saved: %v", saved, err)
			}
			if got := float64(time.Since(began)) / float64(busy); got < c.least || got > c.most {
				t.Errorf("%s: the relative duration is %.3f, want %v to %v", c.name, got, c.least, c.most)
			}
		})
	}
}

func TestFastDiskRestsOnlyUnderHeavyWrites(t *testing.T) {
	const blocks, perByte = 100, 5 * time.Nanosecond
	const busy = blocks * blockSize * perByte
	duration := func(logInterval time.Duration) (took time.Duration) {
		synctest.Test(t, func(*testing.T) {
			log := steadyLog{began: time.Now(), interval: logInterval}
			pace := newSnapshotPace(log, func() bool { return false })
			for range blocks {
				pace.beforeBlock()
				time.Sleep(blockSize * perByte)
				pace.afterBlock(blockSize)
			}
			took = time.Since(log.began)
		})
		return took
	}
	if light, heavy := duration(9*perByte), duration(7*perByte); light != busy || heavy < 2*busy {
		t.Errorf("%v of work took %v under light writes, and %v under heavy ones", busy, light, heavy)
	}
}

// TestBacklogEndsRest: writes that have saved old versions must not wait for a resting snapshot.
func TestBacklogEndsRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const blockTime, backlogAt = 100 * time.Millisecond, 110 * time.Millisecond
		began := time.Now()
		log := steadyLog{began: began, interval: time.Millisecond}
		pace := newSnapshotPace(log, func() bool { return time.Since(began) >= backlogAt })
		pace.beforeBlock()
		time.Sleep(blockTime)
		pace.afterBlock(blockSize)
		if ended := time.Since(began); ended != backlogAt {
			t.Errorf("the rest ended at %v, want %v", ended, backlogAt)
		}
	})
}
