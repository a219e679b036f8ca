package server

import (
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// TestIdleLoopTrimsItsPool starts the loop with one overdue deadline, and gives it no event.
func TestIdleLoopTrimsItsPool(t *testing.T) {
	s := New(testConfig(newSlowLog()))
	l, err := newLoop(s)
	testutil.Must(t, err)
	useSessions(&l.pool, poolSessions+10)
	wantSurplus(t, &l.pool, "after a burst", 10)
	l.sendQueues.due = time.Nanosecond
	s.loops.all = []*loop{l}
	s.loops.start()
	defer s.loops.stop()
	testutil.Eventually(t, "the surplus is refunded", func() bool { return s.env.Buffers.Used() == 0 })
}
