package server

import (
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/admission"
)

const mib = 1 << 20

func TestDripIsNoProgress(t *testing.T) {
	for perStep, want := range map[int]bool{1: true, 4 << 10: false} {
		synctest.Test(t, func(t *testing.T) {
			s := newTestSession(newSlowLog())
			defer s.Close()
			s.parser.MaxItemSize = mib
			drive(s, "set k 0 0 250000\r\n"+string(make([]byte, 140_000)))
			s.env.Buffers.SetLimit(1)
			for range 20 {
				drive(s, string(make([]byte, perStep)))
				s.report(true)
				time.Sleep(admission.StallGrace / 10)
			}
			if synctest.Wait(); s.mustRelease() != want {
				t.Errorf("at %d bytes per step, reclaimed is %t", perStep, !want)
			}
		})
	}
}

func TestRetainedValuesStopNewStreams(t *testing.T) {
	s := newTestSession(newSlowLog())
	s.env.Buffers.Retain(2 * s.env.Buffers.Limit())
	if !s.acquire(4<<10) || s.mayStream(minStream) {
		t.Error("want small requests admitted, and no new stream")
	}
}
