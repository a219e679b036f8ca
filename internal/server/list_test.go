package server

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// holdingLog is an Executor with a prepared transaction that holds so many keys.
type holdingLog struct {
	*slowLog
	keys int
}

func (l holdingLog) Prepared() ([]store.Holding, uint64) {
	h := store.Holding{Name: "t"}
	for i := range l.keys {
		h.Keys = append(h.Keys, fmt.Sprintf("%0200d", i))
	}
	return []store.Holding{h}, 0
}

// TestListIsCounted: a list that a client does not take costs the budget of the buffers as much as
// it is memory, until it has gone, even if it exceeds the budget.
func TestListIsCounted(t *testing.T) {
	testutil.SoakOnly(t)
	for _, c := range []struct{ keys, taken int }{{1000, 1 << 30}, {1000, 0}, {10_000, 0}, {10_000, 1 << 30}} {
		s := newTestSession(holdingLog{newSlowLog(), c.keys})
		s.Received(copy(s.Room(), "prepared\r\n"))
		out, lent := "", s.env.Buffers.Used()
		for want := s.Step(); want != WantInput; want = s.Step() {
			lent = max(lent, s.env.Buffers.Used())
			if want == WantFlush && len(out) >= c.taken {
				break
			}
			out += string(s.Output())
			s.Sent(len(s.Output()))
		}
		out += string(s.Output())
		switch {
		case lent < int64(c.keys)*200:
			t.Errorf("%d keys cost %d bytes", c.keys, lent)
		case c.taken > 0 && (strings.Count(out, "HELD t ") != c.keys || !strings.HasSuffix(out, "END\r\n")):
			t.Errorf("%d keys: %d lines", c.keys, strings.Count(out, "HELD t "))
		}
		if s.Close(); s.env.Buffers.Used() != 0 {
			t.Errorf("%d bytes are not given back", s.env.Buffers.Used())
		}
	}
}
