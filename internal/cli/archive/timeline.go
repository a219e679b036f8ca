package archive

import (
	"cmp"
	"math"
	"slices"
	"time"

	"weensydb/internal/archive"
)

// A timeline collects what has happened in a database, from the headers of its segments.
type timeline struct {
	timeSpan

	minutes []minute // that have writes or deletes
	events  []event  // the first firstEvents, and the last lastEvents
	omitted int      // events between those

	previous *archive.Header
	sharded  bool    // a header so far has records of another shard than 0
	usual    float64 // deletes per ms, averaged over about usualOver
	burst    *event  // that the previous segment belongs to
	flush    *event  // the last one, to which other shards may add their parts
}

type minute struct {
	start         int64
	puts, deletes int64
}

type eventKind int

const (
	flushEvent eventKind = iota
	burstEvent
	resetEvent
)

type event struct {
	kind   eventKind
	time   int64
	run    uint64
	before uint64 // the last position without it
	count  int64  // of deletes in a burst, or of further flushes that the header has no room for
	from   int64  // the time before a reset
	shards []int  // that have performed a flush by themselves

	// byTime says that the position before it can lack earlier writes, because shards number theirs independently.
	byTime bool
}

const (
	// A segment is part of a burst if it has at least minBurst more deletes than burstFactor times the usual number.
	minBurst    = 100
	burstFactor = 10
	usualOver   = 10 * time.Minute
	// flushSpread is the time within which the shards' parts of a delayed flush are shown as one.
	flushSpread = time.Minute

	firstEvents = 10
	lastEvents  = 20
)

// add takes the next header.
func (t *timeline) add(h *archive.Header) {
	if t.previous == nil || !h.Follows(t.previous) {
		t.previous = &archive.Header{After: h.After, Complete: h.Complete}
		t.endBurst()
	}
	start := h.Complete.Time
	for i, shard := range h.Shards {
		t.sharded = t.sharded || shard.Shard != 0
		if i == 0 || shard.Lowest < start {
			start = shard.Lowest
		}
	}
	t.addMinute(h, start)
	t.addDeletes(h)
	t.addFlushes(h)
	for _, r := range h.Resets {
		t.record(event{kind: resetEvent, time: r.To, from: r.From, run: h.Run, before: r.Position - 1})
	}
	t.previous = h
}

// end completes the events, and sorts them by position.
func (t *timeline) end() {
	t.endBurst()
	t.endFlush()
	slices.SortStableFunc(t.events, func(a, b event) int {
		return cmp.Or(cmp.Compare(a.run, b.run), cmp.Compare(a.before, b.before))
	})
}

func (t *timeline) record(e event) {
	if !t.covers(e.time) {
		return
	}
	if len(t.events) == firstEvents+lastEvents {
		t.events = slices.Delete(t.events, firstEvents, firstEvents+1)
		t.omitted++
	}
	t.events = append(t.events, e)
}

func (t *timeline) addMinute(h *archive.Header, start int64) {
	if h.Puts == 0 && h.Deletes == 0 || !t.covers(start) {
		return
	}
	start -= start % time.Minute.Milliseconds()
	if n := len(t.minutes); n == 0 || t.minutes[n-1].start != start {
		t.minutes = append(t.minutes, minute{start: start})
	}
	m := &t.minutes[len(t.minutes)-1]
	m.puts += h.Puts
	m.deletes += h.Deletes
}

func (t *timeline) addDeletes(h *archive.Header) {
	elapsed := float64(max(h.Complete.Time-t.previous.Complete.Time, 1))
	unusual := float64(h.Deletes) >= minBurst+burstFactor*t.usual*elapsed
	if unusual && t.burst == nil {
		t.burst = &event{kind: burstEvent, run: h.Run, time: math.MaxInt64, before: math.MaxUint64}
		t.extendBurst(t.previous) // it may have begun there
	}
	t.extendBurst(h) // the segment after a burst may have its last deletes
	if !unusual {
		t.endBurst()
	}
	weight := min(1, elapsed/float64(usualOver.Milliseconds()))
	t.usual += weight * (float64(h.Deletes)/elapsed - t.usual)
}

func (t *timeline) extendBurst(h *archive.Header) {
	if t.burst == nil || h.Deletes == 0 {
		return
	}
	t.burst.count += h.Deletes
	t.burst.time = min(t.burst.time, h.FirstDelete.Time)
	t.burst.before = min(t.burst.before, h.FirstDelete.Position-1)
	t.burst.byTime = t.sharded
}

func (t *timeline) endBurst() {
	if t.burst != nil {
		t.record(*t.burst)
		t.burst = nil
	}
}

func (t *timeline) addFlushes(h *archive.Header) {
	for _, f := range h.Flushes {
		if last := t.flush; last != nil && !f.AllSlots && len(last.shards) > 0 {
			near := time.Duration(f.Time-last.time).Abs()*time.Millisecond <= flushSpread
			if near && last.run == h.Run && !slices.Contains(last.shards, f.Shard) {
				last.shards = append(last.shards, f.Shard)
				last.time = min(last.time, f.Time)
				continue
			}
		}
		t.endFlush()
		t.flush = &event{kind: flushEvent, time: f.Time, run: h.Run, before: f.Position - 1}
		if !f.AllSlots {
			t.flush.shards = []int{f.Shard}
			t.flush.byTime = t.sharded
		}
	}
	if unlisted := h.FlushCount - int64(len(h.Flushes)); unlisted > 0 && t.flush != nil {
		t.flush.count += unlisted
	}
}

func (t *timeline) endFlush() {
	if t.flush != nil {
		t.record(*t.flush)
		t.flush = nil
	}
}
