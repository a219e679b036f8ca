package heaplimit

import (
	"math"
	"runtime"
	"runtime/debug"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

const mib = 1 << 20

func limit() int64 { return debug.SetMemoryLimit(-1) }

func start(t *testing.T, target int64) *Limiter {
	l := Start(target)
	t.Cleanup(func() {
		l.Stop()
		Shrink(External())
	})
	return l
}

func collections() uint32 {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.NumGC
}

func waitFor(t *testing.T, what string, done func() bool) {
	t.Helper()
	for end := time.Now().Add(testutil.Timeout); !done(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timed out waiting for %s; the limit is %d", what, limit())
		}
	}
}

func TestLimitFollowsTargetAndArenas(t *testing.T) {
	expect := func(want int64) {
		t.Helper()
		if got := limit(); got != want {
			t.Errorf("the limit is %d, want %d", got, want)
		}
	}
	Grow(100 * mib)
	expect(math.MaxInt64) // as in a program that embeds the database
	debug.SetMemoryLimit(950 * mib)
	defer debug.SetMemoryLimit(math.MaxInt64)
	l := start(t, 1000*mib)
	expect(900 * mib)
	Grow(300 * mib)
	expect(600 * mib)
	Shrink(200 * mib)
	expect(800 * mib)
	l.SetTarget(500 * mib)
	expect(300 * mib)
	l.SetTarget(5000 * mib)
	expect(950 * mib)
	l.SetTarget(500 * mib)
	l.Stop()
	Grow(mib)
	expect(950 * mib)
}

var garbage []byte

func TestLiveHeapAboveTargetKeepsHeadroom(t *testing.T) {
	start(t, 1)
	live := make([]byte, 64*mib)
	runtime.GC()
	waitFor(t, "a limit above the live heap", func() bool { return limit() > 64*mib+minHeadroom })
	before := collections()
	for range 512 {
		garbage = make([]byte, 64<<10)
		Grow(64 << 10)
	}
	if n := collections() - before; n > 4*32*mib/minHeadroom {
		t.Errorf("%d collections for 32 MiB of garbage and 32 MiB of growth", n)
	}
	runtime.KeepAlive(live)
}

func TestGrowthReleasesDeadHeap(t *testing.T) {
	start(t, 100*mib)
	garbage = make([]byte, 64*mib)
	runtime.GC()
	garbage = nil
	Grow(64 * mib)
	g := newGauge()
	waitFor(t, "the release of the heap", func() bool { return g.read().total < 36*mib })
}

func TestDiscard(t *testing.T) {
	const size = 19 * mib
	runtime.GC()
	before := collections()
	Discard(size) // as in a program that embeds the database
	start(t, 1000*mib)
	Discard(minHeadroom / 2)
	if n := collections() - before; n != 0 {
		t.Errorf("%d collections without a Limiter and for a small object", n)
	}
	g := newGauge()
	debug.FreeOSMemory()
	total := g.read().total
	garbage = make([]byte, size)
	garbage = nil
	Discard(size)
	if kept := g.read().total - total; kept > size/2 {
		t.Errorf("%d bytes are kept", kept)
	}
}

func TestDiscardAvoidsALongCollectionWithinTheTarget(t *testing.T) {
	pointers := make([]*byte, quickScan)
	defer runtime.KeepAlive(pointers)
	l := start(t, 1000*mib)
	runtime.GC()
	before := collections()
	if Discard(19 * mib); collections() != before {
		t.Error("it has collected within the target")
	}
	l.SetTarget(16 * mib)
	if !l.mustCollect(19 * mib) {
		t.Error("it does not collect above the target")
	}
}
