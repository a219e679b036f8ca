package server

import (
	"context"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/chans"
)

// minProgressInterval limits the cost of progress lines, for each of which a cluster asks all its nodes.
const minProgressInterval = 100 * time.Millisecond

// watchProgress marks t after each interval in which the work that it waits for has advanced, until ctx ends.
func (e *env) watchProgress(ctx context.Context, t *Transfer, interval time.Duration) {
	meter, ok := e.Backend.(backend.SnapshotMeter)
	if !ok {
		return
	}
	var before uint64
	for chans.Sleep(ctx, max(interval, minProgressInterval)) {
		now := meter.SnapshotProgress(ctx)
		if t.queued.Load() {
			now += e.backups.sent.Load()
		}
		if now != before && ctx.Err() == nil {
			t.advanced.Store(true)
			t.wake()
		}
		before = now
	}
}
