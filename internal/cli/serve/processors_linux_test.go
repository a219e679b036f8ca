package serve

import (
	"runtime"
	"testing"
)

func TestSpareProcessorKeepsTheThreadLimit(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	check := func(threads, want int) {
		runtime.GOMAXPROCS(threads)
		defer addSpareProcessor()()
		if got := runtime.GOMAXPROCS(0); got != want {
			t.Errorf("%d threads on %d CPUs have %d processors, want %d", threads, runtime.NumCPU(), got, want)
		}
	}
	cpus := runtime.NumCPU()
	check(cpus, cpus+1)
	if cpus > 1 {
		check(cpus-1, cpus-1)
	}
}
