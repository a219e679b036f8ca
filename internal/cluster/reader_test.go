package cluster

import (
	"log/slog"
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/config"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/engine"
	"weensydb/internal/storage/store"
)

// A leader can be deposed after a session has obtained its proof.
func TestReaderLeavesARefusedWriteToTheNextLeader(t *testing.T) {
	rounds := new(replica.Rounds) // it refuses records
	e := engine.New(engine.Config{Resolved: config.Settings{
		Memory: 64 << 20, MaxItemSize: 1 << 20, Logger: slog.New(slog.DiscardHandler),
		Now: time.Now, Elapsed: func() time.Duration { return 0 },
	}.Resolve(), Replicated: true}, roundLog{Rounds: rounds})
	defer e.Free()
	var res store.Result
	executed := reader{rounds, e}.Read(backend.ByLease, &store.Request{Op: store.Get, Key: []byte("k"), Vivify: true}, &res)
	if executed || res.Status != store.LogFailed {
		t.Errorf("executed: %t, with status %v", executed, res.Status)
	}
}
