package archive

import (
	"cmp"
	"context"
	"io"
	"slices"

	"weensydb/internal/archive"
)

// linesPerPass is half of the maximum number of lines in memory. A line has at most about 1.3 KiB.
const linesPerPass = 20_000

// A listing prints changes in the order of their times. The log has the order of positions, which shards number
// independently. Each pass collects the earliest lines that are left, from the segments that can have any.
type listing struct {
	database *archive.Database
	span     timeSpan
	prefix   []byte
	limit    int // of the lines that a pass is sure to keep
	segments []listedSegment

	previous *archive.Header
	period   uint64 // of previous

	printed lineOrder  // of the last line so far
	cutoff  *lineOrder // of the last line of this pass; nil while it has room for all
	lines   []line
}

// A listedSegment is one that has records.
type listedSegment struct {
	number uint64
	times  timeSpan
	period uint64 // the number of the first segment of its period
}

// A lineOrder is the place of a line in a listing. Equal times keep the order of the log.
type lineOrder struct {
	time    int64
	segment uint64
	index   int // among the selected changes of the segment
}

func (a lineOrder) compare(b lineOrder) int {
	return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.segment, b.segment), cmp.Compare(a.index, b.index))
}

type line struct {
	lineOrder
	text string
}

func (l *listing) addHeader(h *archive.Header) {
	if l.previous == nil || !h.Follows(l.previous) {
		l.period = h.Number
	}
	l.previous = h
	if len(h.Shards) == 0 {
		return
	}
	times := timeSpan{h.Shards[0].Lowest, h.Shards[0].Highest}
	for _, t := range h.Shards {
		times = timeSpan{min(times.since, t.Lowest), max(times.until, t.Highest)}
	}
	l.segments = append(l.segments, listedSegment{h.Number, times, l.period})
}

// print also prints the lines that it has collected before an error.
func (l *listing) print(ctx context.Context, out io.Writer) error {
	for {
		l.lines, l.cutoff = l.lines[:0], nil
		readErr := l.collect(ctx)
		l.sort()
		for _, line := range l.lines {
			if _, err := io.WriteString(out, line.text); err != nil {
				return err
			}
		}
		if readErr != nil || l.cutoff == nil {
			return readErr
		}
		l.printed = *l.cutoff
	}
}

// needs reports whether a segment can have lines of this pass.
func (l *listing) needs(s listedSegment) bool {
	until := l.span.until
	if l.cutoff != nil {
		until = l.cutoff.time
	}
	return s.times.until >= max(l.span.since, l.printed.time) && s.times.since <= until
}

// collect is one pass.
func (l *listing) collect(ctx context.Context) error {
	for next := uint64(0); ; {
		first, last, ok := l.nextRange(next)
		if !ok {
			return nil
		}
		cutoff := l.cutoff
		for segment, err := range l.database.Segments(ctx, first, last) {
			if err == nil {
				err = l.addSegment(segment)
			}
			if err != nil {
				return err
			}
			next = segment.Number + 1
			if l.cutoff != cutoff { // the rest of the range may no longer be needed
				break
			}
		}
	}
}

// nextRange returns the first needed segment from a number on, and the last needed one of its period.
func (l *listing) nextRange(from uint64) (first, last uint64, ok bool) {
	i := slices.IndexFunc(l.segments, func(s listedSegment) bool { return s.number >= from && l.needs(s) })
	if i < 0 {
		return 0, 0, false
	}
	for _, s := range l.segments[i:] {
		if s.period == l.segments[i].period && l.needs(s) {
			last = s.number
		}
	}
	return l.segments[i].number, last, true
}

func (l *listing) addSegment(segment *archive.Segment) error {
	index := 0
	return segment.Each(func(r archive.Record) error {
		return describeChanges(r, l.span, l.prefix, func(time int64, text string) {
			l.add(line{lineOrder{time, segment.Number, index}, text})
			index++
		})
	})
}

func (l *listing) add(next line) {
	isLater := l.cutoff != nil && next.compare(*l.cutoff) > 0
	if isLater || next.compare(l.printed) <= 0 {
		return
	}
	l.lines = append(l.lines, next)
	if len(l.lines) == 2*l.limit {
		l.sort()
		l.lines = l.lines[:l.limit]
		l.cutoff = new(l.lines[l.limit-1].lineOrder)
	}
}

func (l *listing) sort() {
	slices.SortFunc(l.lines, func(a, b line) int { return a.compare(b.lineOrder) })
}
