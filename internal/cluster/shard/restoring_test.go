package shard

import (
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/base/slot"
	"weensydb/internal/storage/store"
)

// leadClosed makes l the leader of the only shard of a database that is closed for a restore.
func (l *lone) leadClosed() {
	closed := &Catalog{Version: 2, Attempt: 2, Database: 7, Shards: []Shard{{Group: 7, State: Active}}}
	l.table.Shard().Log(nil, store.Annotation(CatalogKey, closed.Encode()))
	config := l.config
	config.Shard = 0
	config.ReachesAll = func() bool { return false }
	l.Leader = NewLeader(config)
}

// A node with an old catalog forwards these requests.
func TestLeaderRefusesClientsDuringARestore(t *testing.T) {
	l := newLone(t)
	l.set("loaded", 1)
	l.leadClosed()
	defer l.Stop()
	set, send := store.Request{Op: store.Set, Key: []byte("k")}, backend.Send("jobs", nil, 0)
	inTransaction := func(step store.Request) store.Request {
		tx := &store.Transaction{Requests: []store.Request{step}, Outcomes: make([]store.Outcome, 1)}
		return store.Request{Op: store.Transact, Tx: tx}
	}
	for i, req := range []store.Request{{Key: []byte("loaded")}, set, send, inTransaction(set), inTransaction(send)} {
		var res store.Result
		if l.Execute(&req, &res, nil); res.Status != store.Elsewhere {
			t.Errorf("request %d has the status %d", i, res.Status)
		}
	}
	if l.Listing(func(*slot.Set) bool { return true }, false, func() {}) != store.Held {
		t.Error("the items can be listed")
	}

	var res store.Result
	ticket := backend.NewTicket(func() {})
	l.Leader.Execute(&store.Request{Op: store.Flush}, &res, ticket)
	var backupErr error
	l.Submit(Command{Kind: Backup}, func(_ *Catalog, err error) { backupErr = err })
	for range 100 { // the coordinator first takes over
		l.Advance()
	}
	if !ticket.Done() || res.Status != backend.Unavailable {
		t.Errorf("a flush has the status %d", res.Status)
	}
	if backupErr != backend.ErrUnavailable {
		t.Errorf("a backup gets %v", backupErr)
	}
}
