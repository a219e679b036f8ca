package chans

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestSignalsMerge(t *testing.T) {
	c := make(chan struct{}, 1)
	Signal(c)
	Signal(c)
	if len(c) != 1 {
		t.Errorf("the channel holds %d signals, want 1", len(c))
	}
}

func TestIsClosed(t *testing.T) {
	c := make(chan struct{})
	if IsClosed(c) || IsClosed(nil) {
		t.Error("an open or nil channel counts as closed")
	}
	close(c)
	if !IsClosed(c) {
		t.Error("a closed channel counts as open")
	}
}

func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		check := func(d, wantElapsed time.Duration, wantActive bool) {
			t.Helper()
			start := time.Now()
			active := Sleep(ctx, d)
			elapsed := time.Since(start)
			if active != wantActive || elapsed != wantElapsed {
				t.Fatalf("Sleep(%v) = %v after %v, want %v after %v", d, active, elapsed, wantActive, wantElapsed)
			}
		}
		check(2*time.Second, 2*time.Second, true)
		check(2*time.Second, time.Second, false)
		for range 100 {
			check(0, 0, false)
		}
	})
}
