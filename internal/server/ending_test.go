package server

import (
	"strings"
	"testing"

	"weensydb/internal/wire"
)

// In a handover, an activity that could take long ends at once. One that is short completes its reply.
func TestHandoverDuringEachActivity(t *testing.T) {
	const notLeader = wire.ErrNotLeader + "\r\n"
	longLine := "get" + strings.Repeat(" k", wire.MaxGetLine/2+1)
	for _, c := range []struct {
		name, request, first, last string
		stock, completes           bool
	}{
		{name: "query", request: "cache_memlimit 64\r\n", completes: true, last: "OK\r\n" + notLeader},
		{name: "locks", request: "locks\r\n", completes: true, last: "END\r\n" + notLeader},
		{name: "prepared", request: "prepared\r\n", last: notLeader},
		{name: "dump", request: "lru_crawler metadump all\r\n", first: "OK\r\n"},
		{name: "rejected value", request: "set k 0 0 99999999\r\nv", last: notLeader},
		{name: "rejected value of a stock client", request: "set k 0 0 99999999\r\nv", stock: true},
		{name: "long get", request: longLine, last: notLeader},
		{name: "long get of a stock client", request: longLine, stock: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newFakeRouter()
			s := newSession(wire.Memcache, &env{Config: r.config(), router: r}, func() {})
			defer s.Close()
			s.idle.impatient = !c.stock
			wantSent(t, s, c.request, c.first, "before the handover")
			s.env.resigned.Store(true)
			if c.completes {
				wantSent(t, s, "", "", "before the answer")
				r.query.Complete()
			}
			wantSent(t, s, "", c.last, "in the handover")
			if s.Step() != WantClose {
				t.Error("the session goes on")
			}
		})
	}
}
