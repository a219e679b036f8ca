package wal

import (
	"time"

	"weensydb/internal/storage/gather"
)

// gathering is group commit. In mode Always, package gather decides how long a batch waits for more
// records. In the other modes, it waits until the interval has passed or it has enough bytes.
type gathering struct {
	mode     Mode
	interval time.Duration
	bytes    int64 // in modes other than Always, enough for a batch

	policy gather.Policy
	idle   time.Time // when the writer had reported the last batch as synced
	lone   int       // the number of consecutive batches that look like those of a lone writer
}

// A lone writer sends one record at a time, each as soon as the previous one is stable. Independent
// clients rarely look like that for several batches.
const (
	loneGap     = 100 * time.Microsecond
	loneBatches = 4
)

// hasLoneWriter reports whether b probably comes from a lone writer.
func (g *gathering) hasLoneWriter(b *batch) bool {
	return g.lone >= loneBatches && b.records == 1 && b.began.Sub(g.idle) < loneGap
}

const maxBytes = 1 << 20 // written at a time in modes other than Always

func newGathering(o *Options) gathering {
	return gathering{mode: o.Mode, interval: o.Interval, bytes: min(maxBytes, max(1, o.MaxUnsynced/4))}
}

// reached reports whether the newest record of b made it enough.
func (g *gathering) reached(b *batch) bool {
	if g.mode == Always {
		return b.records == g.policy.Target()
	}
	return int64(len(b.data)) >= g.bytes
}

// due returns how long b should still wait for more: 0 if it should not, and a
// negative duration if no time is set.
func (g *gathering) due(b *batch, now time.Time) time.Duration {
	switch {
	case g.mode == Always:
		return g.dueAlways(b.records, now.Sub(g.idle))
	case int64(len(b.data)) >= g.bytes:
		return 0
	case g.mode == Interval:
		return max(0, b.began.Add(g.interval/2).Sub(now)) // the rest is for the write itself
	}
	return -1
}

// dueAlways is due in mode Always. waited is the time since the last batch was synced. The batch starts
// if it returns 0.
func (g *gathering) dueAlways(records int, waited time.Duration) time.Duration {
	if records < g.policy.Target() {
		if left := g.policy.Wait(waited); left > 0 {
			return left
		}
	}
	g.policy.Start(records, waited)
	return 0
}

// done learns from a batch that was written and synced, and from how many came
// meanwhile.
func (g *gathering) done(records, waiting int, took time.Duration, now time.Time) {
	g.policy.Done(gather.Batch{
		Requests: records, Active: records + waiting, Waiting: waiting,
		Took: took, After: min(now.Sub(g.idle), time.Second), Synced: true,
	})
	g.policy.Synced(took)
	g.lone++
	if gap := now.Sub(g.idle) - took; records != 1 || waiting > 0 || gap >= loneGap {
		g.lone = 0
	}
}
