package testutil

import (
	"runtime"
	"sync"
	"testing"
	"time"
)

// TestBubbleWithConcurrentTimers crashes the race detector if the bubble has several processors.
func TestBubbleWithConcurrentTimers(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4))
	want := 4
	if raceDetector {
		want = 1
	}
	Bubble(t, func(t *testing.T) {
		var timers sync.WaitGroup
		for range 4 {
			timers.Go(func() {
				for range 20_000 {
					<-time.After(0)
				}
			})
		}
		timers.Wait()
		wantProcessors(t, want)
	})
	wantProcessors(t, 4)
}

func TestProcessorLimitLastsUntilTheLastRelease(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4))
	var limit processorLimit
	limit.acquire()
	limit.acquire()
	limit.release()
	wantProcessors(t, 1)
	limit.release()
	wantProcessors(t, 4)
}

func wantProcessors(t *testing.T, want int) {
	t.Helper()
	if got := runtime.GOMAXPROCS(0); got != want {
		t.Errorf("GOMAXPROCS is %d, want %d", got, want)
	}
}
