package backend

import (
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestPacerLetsOthersRun(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		var p Pacer
		p.Step()
		for range 10 { // the runtime may resume the scan first, but not every time
			time.Sleep(maxSlice + 1)
			var ran atomic.Bool
			go ran.Store(true)
			if p.Step(); ran.Load() {
				return
			}
		}
		t.Error("the scan has continued after its slice")
	})
}

func TestScansShareTheirSlice(t *testing.T) {
	const scans = 32
	slice := maxSlice
	for range 5 {
		slice = nextSlice((scans-1)*slice, scans)
	}
	if slice != minSlice {
		t.Errorf("scans that wait only for each other run for %v", slice)
	}
	if slice := nextSlice(10*time.Millisecond, 1); slice != maxSlice {
		t.Errorf("on a saturated server, a scan runs for %v", slice)
	}
}

func TestSuspendedPacerKeepsItsSlice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := Pacer{sliceEnd: time.Now().Add(maxSlice)}
		time.Sleep(minSlice)
		for range 2 {
			p.Suspend()
			time.Sleep(time.Second)
		}
		p.Step()
		if left := time.Until(p.sliceEnd); left != maxSlice-minSlice {
			t.Errorf("%v of the slice is left", left)
		}
	})
}
