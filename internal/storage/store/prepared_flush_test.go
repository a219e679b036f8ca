package store_test

import (
	"testing"

	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// A flush removes the items of a prepared transaction, but its acknowledgments still take effect.
func TestReplayAcknowledgesAfterAFlush(t *testing.T) {
	var records [][]byte
	leader, follower := newMember(t, &records, 8<<20), newMember(t, &records, 8<<20)
	leader.leads.Store(true)
	onMailbox := func(op lock.Op) store.Request {
		r := lock.Request{Op: op, Names: []string{"box"}, TTL: 1000, Number: 1, Token: 2}
		return store.Request{Op: store.Coordinate, Lock: &store.Coordination{Request: r}}
	}
	tx := &store.Transaction{Name: "t", Requests: []store.Request{onMailbox(lock.Ack)}, Outcomes: make([]store.Outcome, 1)}
	for i, req := range []store.Request{
		onMailbox(lock.Send), onMailbox(lock.Take), {Op: store.Transact, Tx: tx}, {Op: store.Flush},
		{Op: store.Commit, Key: []byte(tx.Name)},
	} {
		var res store.Result
		if leader.Execute(&req, 1, &res); res.Status != store.OK {
			t.Fatalf("request %d has status %v", i, res.Status)
		}
	}
	follower.follow(t, len(records))
	sameState(t, "the follower", follower, leader, 1)
}
