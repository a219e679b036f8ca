package route

import (
	"bytes"
	"testing"

	"weensydb/internal/backend"
)

// With several rounds in flight, repeated answers would leave no space for new ones.
func TestAnswerIsNotedOnce(t *testing.T) {
	answer := func(text string, round uint64) *job {
		return &job{head: head{effects: true}, out: backend.Codec{Data: []byte(text)}, round: round}
	}
	l := NewLeader(LeaderConfig{})
	l.channels = []*Channel{{leader: l, answers: []*job{answer("first", 5), answer("second", 6)}}}
	for _, round := range []uint64{5, 6} {
		notes := l.Notes(nil, round, maxNotes)
		if bytes.Contains(notes, []byte("first")) != (round == 5) || bytes.Contains(notes, []byte("second")) != (round == 6) {
			t.Errorf("round %d has the notes %q", round, notes)
		}
	}
}
