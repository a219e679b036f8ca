package testutil

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
)

// Bubble runs a test in virtual time, as synctest.Test does.
//
// Under the race detector, the process uses one processor meanwhile. Go 1.26 gives all timers of a bubble one
// context of the detector, and fires a timer that is already due on the thread that uses it. Two threads can
// thus corrupt that context and crash the process; see https://go.dev/issue/78156. The detector still finds
// races, because it looks for missing synchronization and not for simultaneous accesses.
func Bubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	if raceDetector {
		oneProcessor.acquire()
		defer oneProcessor.release()
	}
	synctest.Test(t, test)
}

// A processorLimit keeps GOMAXPROCS at 1 while it has a holder. Parallel tests can hold it at the same time.
type processorLimit struct {
	mu       sync.Mutex // guards the rest
	holders  int
	previous int // GOMAXPROCS before the first holder
}

var oneProcessor processorLimit

func (l *processorLimit) acquire() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.holders == 0 {
		l.previous = runtime.GOMAXPROCS(1)
	}
	l.holders++
}

func (l *processorLimit) release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.holders--
	if l.holders == 0 {
		runtime.GOMAXPROCS(l.previous)
	}
}
