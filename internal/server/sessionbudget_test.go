package server

import (
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/backend/admission"
)

const mib = 1 << 20

func TestDripIsNoProgress(t *testing.T) {
	for perStep, want := range map[int]bool{1: true, 4 << 10: false} {
		synctest.Test(t, func(t *testing.T) {
			s := newTestSession(newSlowLog())
			defer s.Close()
			s.parser.MaxItemSize, s.rules.MaxItemSize = mib, mib
			drive(s, "set k 0 0 250000\r\n"+string(make([]byte, 140_000)))
			s.env.Buffers.SetLimit(1)
			for range 20 {
				drive(s, string(make([]byte, perStep)))
				s.report(true)
				time.Sleep(admission.StallGrace / 10)
			}
			if synctest.Wait(); s.account.mustRelease() != want {
				t.Errorf("at %d bytes per step, reclaimed is %t", perStep, !want)
			}
		})
	}
}

func TestRetainedValuesStopNewStreams(t *testing.T) {
	s := newTestSession(newSlowLog())
	s.env.Buffers.Retain(2 * s.env.Buffers.Limit())
	if !s.account.acquire(heldActivity, 4<<10) || s.env.mayStream(minStream) {
		t.Error("want small requests admitted, and no new stream")
	}
}

// With the least memory, the buffers for the largest item and for its reply fill the whole budget. A
// follower, which cannot stream the value, needs both in a pipeline that stores the item and reads it.
// By then, the input buffer can be full of later requests.
func TestUnusedSpaceRefusesNoReply(t *testing.T) {
	const item, limit = 1<<20 + 2*valueRoom, 4 << 20
	for reply, waits := range map[int]bool{item: true, limit + 1: false} {
		s := newTestSession(newSlowLog())
		b := s.env.Buffers
		b.SetLimit(limit)
		s.moveInput(s.account.force(heldInput, item))
		s.in.buf = s.in.buf[:item]
		s.account.set(heldPlace, 64<<10)
		s.out.replace(s.account.force(heldOutput, 32<<10))
		if s.require(reply) {
			t.Fatalf("%d bytes are free", reply)
		}
		if got := s.postpone(); got != waits || waits && !s.account.claim.Granted() {
			t.Errorf("a reply of %d bytes: postponed is %t", reply, got)
		}
		if s.Close(); b.Used() != 0 {
			t.Errorf("%d bytes stay charged", b.Used())
		}
	}
}
