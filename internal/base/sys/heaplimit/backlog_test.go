package heaplimit

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"

	"weensydb/internal/testutil"
)

func gcPercent() int {
	sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(sample)
	return int(sample[0].Value.Uint64())
}

// setGOGC simulates a process that was started with that value of GOGC, and that percentage as a result.
func setGOGC(t *testing.T, value string, percent int) {
	t.Setenv("GOGC", value)
	before := debug.SetGCPercent(percent)
	t.Cleanup(func() { debug.SetGCPercent(before) })
}

// holdBacklog keeps so many bytes alive as a Backlog until the test ends.
func holdBacklog(t *testing.T, bytes int64) *Backlog {
	b, memory := new(Backlog), make([]byte, bytes)
	b.Set(bytes)
	t.Cleanup(func() {
		b.Set(0)
		runtime.KeepAlive(memory)
	})
	return b
}

func awaitPercent(t *testing.T, low, high int) {
	t.Helper()
	waitFor(t, "the collector's percentage", func() bool {
		runtime.GC()
		return low <= gcPercent() && gcPercent() <= high
	})
}

func TestPercent(t *testing.T) {
	for _, c := range []struct {
		name                  string
		live, stacks, backlog int64 // MiB
		want                  int
	}{
		{"before the first collection", 0, 0, 0, 100},
		{"no backlog", 1000, 1, 0, 100},
		{"a small heap", 3, 0, 2, 100},
		{"half of the heap", 200, 0, 100, 52},
		{"many goroutines", 100, 100, 100, 52},
		{"the whole heap", 1000, 0, 1000, 4},
		{"the whole of a small heap", 16, 0, 16, 25},
		{"grown since the collection", 100, 100, 500, 52},
	} {
		u := usage{live: c.live * mib, stacks: c.stacks * mib}
		if got := u.percent(c.backlog * mib); got != c.want {
			t.Errorf("%s: %d%%, want %d%%", c.name, got, c.want)
		}
	}
}

func TestPercentFollowsTheBacklog(t *testing.T) {
	setGOGC(t, "", 100)
	l := start(t, 1000*mib)
	b := holdBacklog(t, 64*mib)
	awaitPercent(t, 1, 25)
	b.Set(0)
	awaitPercent(t, 100, 100)
	b.Set(64 * mib)
	awaitPercent(t, 1, 25)
	l.Stop()
	if l.pace(); gcPercent() != 100 {
		t.Errorf("%d%% after Stop", gcPercent())
	}
}

func TestGOGCIsRespected(t *testing.T) {
	setGOGC(t, "300", 300)
	l := start(t, 1000*mib)
	holdBacklog(t, 64*mib)
	runtime.GC()
	l.pace()
	running := gcPercent()
	if l.Stop(); running != 300 || gcPercent() != 300 {
		t.Errorf("%d%% with a backlog and %d%% after Stop, want 300%%", running, gcPercent())
	}
}

// TestBuffersKeepTheirHeadroom checks that memory without pointers that is not a backlog never makes
// collections more frequent.
func TestBuffersKeepTheirHeadroom(t *testing.T) {
	setGOGC(t, "", 100)
	l, g := start(t, 1000*mib), newGauge()
	for _, backlog := range []int64{0, 64 * mib} {
		holdBacklog(t, backlog)
		for _, size := range []int64{64 * mib, 0, 16 * mib, 0} {
			garbage = make([]byte, size)
			runtime.GC()
			l.pace()
			live := g.read().live
			if growth := live * int64(gcPercent()) / 100; growth < live-backlog {
				t.Errorf("a heap of %d bytes with a backlog of %d may grow by only %d", live, backlog, growth)
			}
		}
	}
}

func TestMutants(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "GOGC is overridden", Test: "TestGOGCIsRespected", File: "backlog.go",
		Old: "!l.hasGOGC", New: "(active || !l.hasGOGC)",
	}, {
		Name: "buffers count as a backlog", Test: "TestBuffersKeepTheirHeadroom", File: "backlog.go",
		Old: "\tgrowth := ", New: "\tif active { backlog = u.live - u.pointers }\n\tgrowth := ",
	}})
}
