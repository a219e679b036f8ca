package faultmodel

import (
	"testing"

	"weensydb/internal/lab"
)

func TestCheck(t *testing.T) {
	for _, c := range []struct {
		scenario, fault string
		inside          bool
	}{
		{"sync/atomic-increment", "delay 1->memory ADD 1 by 1ms", true},
		{"sync/atomic-increment", "pause 1 at 1ms for 1ms", true},
		{"sync/atomic-increment", "pause 1 at 1ms", false},
		{"sync/atomic-increment", "pause memory at 1ms for 1ms", false},
		{"sync/atomic-increment", "crash memory at 1.5ms for 1ms", false},
		{"philosophers/ordered-forks", "lose 1->memory LOCK 1", false},
		{"philosophers/ordered-forks", "cut memory<->* at 0s", false},
		{"two-phase-commit/fault-free", "crash c after row 15", true}, // from another scenario of the topic
		{"two-generals/acks-7", "cut ann<->ben at 0s", true},
		{"two-generals/fault-free", "crash ann at 0s", false},
		{"rpc/marshalling", "lose caller->client-stub CALL 1", false},
		{"rpc/one-call", "lose client->server CALL 1", true},
		{"network/handshake", "cut client<->server at 0s", true},
		{"fences/late-write", "crash 1 at 0s", true},
	} {
		s, err := lab.Find(c.scenario)
		if err != nil {
			t.Fatal(err)
		}
		script, err := s.World.Parse(c.fault)
		if err != nil {
			t.Fatal(err)
		}
		if err := Of(s).Check(script[0]); (err == nil) != c.inside {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
