package server

import (
	"strings"
	"testing"

	"weensydb/internal/wire"
)

// TestRecallIsGivenUp: who is within a transaction and says nothing more has no memory for
// parsed requests, which no budget counts; the replies are the same as if all came at once.
func TestRecallIsGivenUp(t *testing.T) {
	env := tableEnv(t, 8<<20, 1<<20, 1<<10)
	talk := func(pieces ...string) (replies string) {
		s := newSession(wire.Memcache, env, func() {})
		defer s.Close()
		for _, piece := range pieces {
			s.Received(copy(s.Room(), piece))
			s.Step()
			if s.tx != nil && s.tx.recall != nil {
				t.Errorf("after %q parsed requests are kept", piece)
			}
			replies += string(s.Output())
			s.Sent(len(s.Output()))
		}
		return replies
	}
	const begin, set, get, commit = "begin\r\n", "set a 5 0 1\r\nx\r\n", "get a b a\r\n", "commit\r\n"
	at := func(replies string) string { return replies[:len(replies)-3] } // not the position
	for _, n := range []int{1, 18, 19, 20, 21, 100} {
		many := strings.Repeat(set, n)
		once, apart := talk(begin+many+get+commit), talk(begin, many, get, commit)
		if at(once) != at(apart) || !strings.Contains(once, "COMMITTED #") {
			t.Errorf("%d at once  %q\nin parts %q", n, once, apart)
		}
	}
}
