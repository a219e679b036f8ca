package engine

import (
	"cmp"
	"sync/atomic"

	"weensydb/internal/core/storehook"
	"weensydb/internal/engine/throttle"
	"weensydb/store"
)

func (e *Engine) newThrottle(dropped *atomic.Uint64) *throttle.Throttle {
	return throttle.New(throttle.Config{
		Stable: e.log.Stable, WhenStable: e.log.WhenStable, Refuses: e.logRefuses, Serves: e.serves,
		Dropped: cmp.Or(dropped, new(atomic.Uint64)),
	})
}

// RefuseWrites ends the waits for room in the log, for a leader that resigns. Until Stop, the writes of
// clients fail with store.LogFailed.
func (e *Engine) RefuseWrites() { e.throttle.Close() }

// logRefuses reports whether the disk is full, or the log has failed.
func (e *Engine) logRefuses() bool {
	room, status := e.log.Reserve(0, 0)
	if status == store.OK {
		e.log.Release(room)
	}
	return status != store.OK && status != store.LogBusy
}

// serves reports whether all of req belongs to this shard.
func (e *Engine) serves(req *store.Request) bool {
	switch {
	case req.Tx != nil:
		for i := range req.Tx.Requests {
			if !e.serves(&req.Tx.Requests[i]) {
				return false
			}
		}
		return true
	case req.Lock != nil:
		return storehook.Serves(e.table, nil)
	case req.Op == store.Exchange:
		return storehook.Serves(e.table, req.Key) && storehook.Serves(e.table, req.Key2)
	}
	return storehook.Serves(e.table, req.Key)
}
