package gateway

import (
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/cluster/route"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// A scriptedLeader answers requests with a list of statuses, and then with success.
type scriptedLeader struct {
	backend.Backend
	statuses         []store.Status
	batches, singles int // requests so far
}

func (s *scriptedLeader) Execute(req *store.Request, res *store.Result, _ *backend.Ticket) bool {
	if req.Tx != nil {
		s.batches++
	} else {
		s.singles++
	}
	res.Status = store.OK
	if len(s.statuses) > 0 {
		res.Status, s.statuses = s.statuses[0], s.statuses[1:]
	}
	return true
}

func (s *scriptedLeader) Stable() uint64 { return 0 }

func TestNoMessageIsSentTwice(t *testing.T) {
	const full, unknown, noLeader = store.NoMemory, backend.Unsettled, backend.NoLeader
	tests := []struct {
		name             string
		statuses         []store.Status
		batches, singles int
		fails            bool
	}{
		{name: "unknown batch", statuses: []store.Status{unknown}, batches: 2},
		{name: "refused batch", statuses: []store.Status{full}, batches: 1, singles: 2},
		{name: "refusal after no leader", statuses: []store.Status{noLeader, full}, batches: 2, singles: 2},
		{name: "refusal after an unknown batch", statuses: []store.Status{unknown, full}, batches: 2, fails: true},
		{name: "later refusal", statuses: []store.Status{unknown, noLeader, full}, batches: 3, fails: true},
		{name: "message without a leader", statuses: []store.Status{full, noLeader}, batches: 1, singles: 3},
		{name: "unknown message", statuses: []store.Status{full, unknown}, batches: 1, singles: 1, fails: true},
	}
	config := Config{Route: route.Config{Clock: time.Now}, Wait: time.Minute}
	message := lock.Effect{Kind: lock.Sent, Names: []string{"jobs"}, Body: []byte("body")}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			leader := &scriptedLeader{statuses: test.statuses}
			host := backend.Host{Backend: leader, Callers: backend.NewCallers(nil)}
			loader := &Loader{gateway: &Gateway{config: config}, host: host}
			err := loader.loadMessages(t.Context(), []lock.Effect{message, message})
			if (err != nil) != test.fails {
				t.Errorf("the error is %v", err)
			}
			if leader.batches != test.batches || leader.singles != test.singles {
				t.Errorf("sent %d batches and %d single messages, want %d and %d",
					leader.batches, leader.singles, test.batches, test.singles)
			}
		})
	}
}

func TestMutantsOfTheLoader(t *testing.T) {
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{
			Name: "a batch that may commit is sent singly", Test: "TestNoMessageIsSentTwice",
			File: "restoremessages.go", Old: "repeated = true", New: "repeated = !active",
		},
		{
			Name: "a message without a request ID is repeated", Test: "TestNoMessageIsSentTwice",
			File: "restoremessages.go", Old: "givenUp && req.Tx != nil:", New: "givenUp && (active || req.Tx != nil):",
		},
	})
}
