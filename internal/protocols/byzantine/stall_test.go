package byzantine

import (
	"slices"
	"testing"

	"weensydb/machine"
)

// advanced returns a replica with a stable checkpoint after an even number of requests of replica 0.
func advanced(requests uint64) *subject {
	s := newSubject(nil)
	for n := uint64(1); n <= requests; n++ {
		s.take(s.committed(n, s.forge[0].sign(message{header: header{kind: request, number: n}, value: itoa(n)})))
		if n%2 == 0 {
			s.take(s.forge[0].sign(*certified(s.certificate(s.last(checkpoint).header))))
		}
	}
	return s
}

// TestTransfersDoNotShieldThePrimary lets a primary ignore a request while it keeps the replica
// in one state transfer after another.
func TestTransfersDoNotShieldThePrimary(t *testing.T) {
	s := newSubject(nil)
	start := func(upTo uint64) (finish func()) {
		source := advanced(upTo)
		s.take(s.forge[0].sign(*certified(source.stable)))
		if s.transfer.target == 0 {
			t.Fatal("no transfer has started")
		}
		return func() { s.take(s.forge[1].sign(*source.chunk(s.decisions(), upTo))) }
	}
	s.take(s.request(1, "ignored"))
	delete(s.timers, viewTimer)
	start(6)()
	if after, ok := s.timers[viewTimer]; ok {
		t.Errorf("a transfer has set the timer to %v", after)
	}

	finish := start(12)
	s.step(machine.Event{Timer: viewTimer})
	if finish(); s.last(viewChange) != nil || s.timers[viewTimer] != testTimeout/2 {
		t.Errorf("the first timeout is not postponed: the timer is %v", s.timers[viewTimer])
	}
	start(18)
	if s.step(machine.Event{Timer: viewTimer}); s.last(viewChange) == nil {
		t.Error("the second timeout is postponed too")
	}
}

// TestShortChunkDoesNotSlowATransfer sends one true decision just before the full answer.
func TestShortChunkDoesNotSlowATransfer(t *testing.T) {
	source, s := advanced(20), newSubject(nil)
	s.take(s.forge[0].sign(*certified(source.stable)))
	s.take(s.forge[0].sign(*source.chunk(19, 20)), s.forge[1].sign(*source.chunk(0, 20)))
	for range 2 {
		if !slices.Equal(s.decided, source.decided) {
			t.Errorf("the decisions are %q", s.decided)
		}
		s.restart()
	}
}

func TestProposingSurvivesARestart(t *testing.T) {
	s := newSubject(nil)
	s.step(machine.Event{Cmd: Propose{"a"}})
	own := s.last(request)
	if s.restart(); !s.State().(Status).Proposing {
		t.Error("the restarted replica has no proposal")
	}
	if s.take(s.committed(1, own)); s.State().(Status).Proposing {
		t.Error("the proposal is still waiting after its decision")
	}
}
