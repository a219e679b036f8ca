package shard

import (
	"fmt"
	"slices"

	"weensydb/internal/backend/watch"
)

// The shards perform a delayed flush at different positions. A Merge delivers everything from the first to
// the last of those as one event: what each shard changed before its flush, one flush, and what followed.

var errUnevenFlush = fmt.Errorf("%w: the shards performed a delayed flush_all too far apart", watch.ErrCompacted)

// awaitsFlush reports whether a part of a delayed flush is queued.
func (m *Merge) awaitsFlush() bool {
	return slices.ContainsFunc(m.sources, func(s *Source) bool {
		return slices.ContainsFunc(s.queue, func(q queued) bool { return q.flushes })
	})
}

// lastFlush returns the last position of the delayed flush that begins at first, or endless if it is not known yet.
// It fails if the changes in between do not fit into the queues, or if a shard has another catalog before its
// flush: slots may have moved then, or the watch has begun after that shard's flush.
func (m *Merge) lastFlush(first uint64) (last uint64, err error) {
	for _, s := range m.sources {
		if s.After >= first {
			continue
		}
		i := slices.IndexFunc(s.queue, func(q queued) bool { return q.flushes })
		switch {
		case i >= 0 && s.queue[i].installed <= first:
			last = max(last, s.queue[i].Position)
		case i >= 0, s.installed > first, s.Done(), !m.HasRoom(s):
			return 0, errUnevenFlush
		default:
			last = endless
		}
	}
	stuck := func(s *Source) bool { return s.reached < last && !s.Done() && !m.HasRoom(s) }
	if last != endless && slices.ContainsFunc(m.sources, stuck) {
		return 0, errUnevenFlush
	}
	return last, nil
}

// takeFlush combines the queued events of a delayed flush.
func (m *Merge) takeFlush(first, last uint64) watch.Event {
	var before, after []watch.Change
	for _, s := range m.sources {
		for flushed := s.After >= first; !flushed; {
			next := m.pop(s)
			if flushed = next.flushes; !flushed {
				before = append(before, next.Changes...)
			}
		}
		for len(s.queue) > 0 && s.queue[0].Position <= last {
			after = append(after, m.pop(s).Changes...)
		}
	}
	return watch.Event{Position: last, Changes: slices.Concat(before, []watch.Change{{Kind: watch.Flush}}, after)}
}
