package server

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	usage "weensydb/internal/backend/activity"
	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/health"
	"weensydb/internal/wire"
)

func TestSurveyIsSharedAndCharged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var surveys atomic.Int32
		answered := make(chan struct{})
		large := slices.Repeat(usage.Survey{{Report: &usage.Report{Users: make([]usage.User, 1000)}}}, 6)
		stalled := newTestSession(newSlowLog())
		stalled.env.Health = &health.Monitor{Activity: func(context.Context) usage.Survey {
			surveys.Add(1)
			<-answered
			return large
		}}
		budget := stalled.env.Buffers
		leaving := newSession(wire.Memcache, stalled.env, func() {})
		wantSent(t, stalled, "stats activity\r\n", "", "during the survey")
		wantSent(t, leaving, "stats activity\r\n", "", "during the survey")
		leaving.Close()
		synctest.Wait()
		if surveys.Load() != 1 || budget.Used() < 2*surveyAllowance {
			t.Errorf("two requests have caused %d surveys, and hold %d bytes", surveys.Load(), budget.Used())
		}

		close(answered)
		synctest.Wait()
		for range 10_000 { // nothing reads the output
			stalled.Step()
		}
		if held := stalled.account.held[heldActivity]; held < 500_000 || stalled.stall() != admission.StallReply {
			t.Errorf("a client that does not read holds %d bytes, with the stall %d", held, stalled.stall())
		}
		stalled.Close()
		if budget.Used() != 0 {
			t.Errorf("%d bytes remain charged", budget.Used())
		}
	})
}

func TestSurveyWaitsForMemory(t *testing.T) {
	s := newTestSession(newSlowLog())
	defer s.Close()
	wantSent(t, s, "stats activity\r\n", "ERROR\r\n", "without a database of this module")
	s.env.Health = new(health.Monitor) // a survey would panic
	s.env.Buffers.Force(2 * s.env.Buffers.Limit())
	wantSent(t, s, "stats activity\r\n", "", "without memory")
	if s.blocked != forMemory {
		t.Errorf("the session is blocked for the reason %d", s.blocked)
	}
}
