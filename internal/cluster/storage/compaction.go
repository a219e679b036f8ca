package storage

import "cmp"

const (
	// leastLog is how many segments of log make a snapshot overdue, however small the last one is.
	leastLog = 4

	// Each entry of the log takes 32 bytes of heap. A snapshot is overdue when the entries since the last one take
	// 1/128 of the memory limit, or 8 MiB if that is more.
	memoryPerEntry = 128 * 32
	leastEntries   = 8 << 20 / 32

	// A follower that is sent a snapshot needs the log since that snapshot, which grows during the transfer. If its
	// link is faster than the writes, each of these two parts is smaller than the data. The log that is kept for it
	// is limited to these multiples of the memory limit and of the limit on entries.
	catchUpMemories    = 2
	catchUpEntryLimits = 3
)

// Overdue reports whether a snapshot should be taken, because the log has outgrown the last one or has too many
// entries, or because a snapshot would free space on a full disk.
func (s *Storage) Overdue() bool { return s.OverdueWithout(0, 0) }

// OverdueWithout is Overdue, but does not count so many bytes and entries of the log.
func (s *Storage) OverdueWithout(bytes, entries int64) bool {
	log, snapshot := s.SinceSnapshot()
	s.mu.Lock()
	defer s.mu.Unlock()
	tooLong := log-bytes > max(cmp.Or(s.options.LogLimit, leastLog*s.options.sizes.segment), snapshot)
	tooMany := int64(s.outline.last()-s.newest.Cursor.Index)-entries > s.options.sizes.entries
	freesSpace := s.log.Cramped() && min(s.state.Commit, s.firstUnwritten()-1) > s.outline.base().Index
	return tooLong || tooMany || freesSpace
}

// nextBaseLocked returns the last entry that a snapshot at an index drops. followers is as in Writer.Publish.
func (s *Storage) nextBaseLocked(index uint64, followers []uint64) point {
	if s.Full() {
		return s.outline.at(index)
	}
	sizes := s.options.sizes
	base, earliest := s.outline.baseFor(index, sizes.tail), s.outline.baseFor(index, sizes.catchUp)
	for _, has := range followers {
		withinLimits := has >= earliest.Index && has+uint64(catchUpEntryLimits*sizes.entries) >= index
		if withinLimits && has < base.Index {
			base = s.outline.at(has)
		}
	}
	return base
}
