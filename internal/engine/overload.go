package engine

import (
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

// Overloaded implements backend.Shedder.
func (e *Engine) Overloaded(req *store.Request) bool {
	return e.door.Shut(e.uptime) && backend.Writes(req)
}

func (e *Engine) uptime() time.Duration { return time.Since(e.began) }

// probe times the wait of a write for the log.
func (e *Engine) probe(res *store.Result) {
	busy := res.Status == store.LogBusy
	waits := busy || res.Status == store.OK && res.Position > e.log.Stable()
	if !waits || !e.door.Begin(e.uptime()) {
		return
	}
	if busy {
		e.log.WhenRoom(res.RecordSize, res.Inserts, e.endProbe)
	} else {
		e.log.WhenStable(res.Position, e.endProbe)
	}
}
