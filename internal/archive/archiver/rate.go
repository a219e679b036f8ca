package archiver

import (
	"sync/atomic"
	"time"

	"weensydb/internal/archive"
)

const (
	minCovered   = 5 * time.Minute // of writes in the retained log
	rateWindow   = 10 * time.Second
	warningPause = time.Hour
	// recordOverhead is about what the log adds to a record, in bytes.
	recordOverhead = 8
)

// A rateCheck compares the rate of writes with the size of the retained log. Only retained is safe for concurrent use.
type rateCheck struct {
	retained atomic.Int64 // bytes, on each shard

	since  int64 // the server's time at the start of the window
	bytes  int64 // in the window, for an average shard
	warned time.Time
}

// add counts a segment. It reports, at most once in warningPause, that the retained log covers too little time.
func (r *rateCheck) add(h *archive.Header) (covered time.Duration, short bool) {
	r.bytes += (h.RawSize + h.Records*recordOverhead) / int64(max(1, len(h.Shards)))
	elapsed := time.Duration(h.Complete.Time-r.since) * time.Millisecond
	measured := r.since != 0 && elapsed >= 0
	if measured && elapsed < rateWindow {
		return 0, false
	}
	bytes := r.bytes
	r.since, r.bytes = h.Complete.Time, 0
	if !measured || bytes == 0 || time.Since(r.warned) < warningPause {
		return 0, false
	}
	seconds := elapsed.Seconds() * float64(r.retained.Load()) / float64(bytes)
	if seconds >= minCovered.Seconds() {
		return 0, false
	}
	r.warned = time.Now()
	return time.Duration(seconds) * time.Second, true
}
