package storage

import (
	"bytes"
	"slices"
	"sort"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
	"weensydb/internal/memberlog"
	"weensydb/stable"
)

// Options.RetainLog keeps segments whose entries have left Raft's log. Nothing in memory describes them, Open
// does not read them, and a full disk removes them without a new snapshot. They are read sequentially.

// maxBookmarks is how many recent starting points of ReadRetained a Storage keeps.
const maxBookmarks = 16

// A bookmark is a place in the stable.Log. No committed entry before it has a position of the group from first on.
type bookmark struct {
	first  uint64
	reader stable.Reader
}

// A retainedRound is an entry with records of the group, and the place from which it can be read again.
type retainedRound struct {
	entry *pb.Entry
	bookmark
}

// ReadRetained passes committed rounds with an index below before to visit, in order, until it returns false.
// It begins at or before the round that has a position of the group, if that is retained. Rounds are missing
// where a snapshot has removed them.
func (s *Storage) ReadRetained(position, before uint64, visit func(*pb.Entry) bool) error {
	if s.options.RetainLog == 0 {
		return nil
	}
	start, err := s.seek(position)
	if err != nil {
		return err
	}
	reader := start.reader
	defer func() { s.addBookmark(start) }()
	var uncommitted []retainedRound // a later record may replace them
	return s.readRounds(&reader, func(rec *record, round *bookmark) bool {
		if rec.entry != nil {
			uncommitted = slices.DeleteFunc(uncommitted, func(r retainedRound) bool { return r.entry.GetIndex() >= rec.entry.GetIndex() })
		}
		if round != nil {
			rec.entry.Data = bytes.Clone(rec.entry.GetData())
			uncommitted = append(uncommitted, retainedRound{rec.entry, *round})
		}
		for len(uncommitted) > 0 && uncommitted[0].entry.GetIndex() <= rec.state.Commit {
			next := uncommitted[0]
			uncommitted = slices.Delete(uncommitted, 0, 1)
			if next.first <= position {
				start = next.bookmark
			}
			if next.entry.GetIndex() >= before || !visit(next.entry) {
				return false
			}
		}
		return rec.state.Commit+1 < before
	})
}

// readRounds passes the records of the current stream to visit, and those without an entry. round is nil unless
// the entry is one.
func (s *Storage) readRounds(reader *stable.Reader, visit func(rec *record, round *bookmark) bool) (err error) {
	s.mu.Lock()
	stream := s.stream
	s.mu.Unlock()
	readErr := reader.Read(func(from stable.Record, _ uint64) bool {
		if from.Stream != 0 && from.Stream != stream {
			return true
		}
		var rec record
		if rec, err = parseRecord(from); err != nil {
			return false
		}
		if rec.entry.GetType() != pb.EntryNormal || len(rec.entry.GetData()) == 0 {
			return visit(&rec, nil)
		}
		var h group.Header
		h, _, err = group.ParseEntry(rec.entry.GetData())
		return err == nil && visit(&rec, &bookmark{h.First, *reader})
	})
	if readErr != nil {
		return readErr
	}
	return err
}

// seek returns the latest known place before a position of the group: the start of a segment, or a bookmark.
// Even a round that was replaced later follows only committed ones with lower positions.
func (s *Storage) seek(position uint64) (best bookmark, err error) {
	starts := memberlog.SegmentStarts(s.log)
	best.reader = *s.log.NewReader(starts[0])
	sort.Search(len(starts), func(i int) (isLater bool) {
		isLater = true
		if err != nil {
			return isLater
		}
		err = s.readRounds(s.log.NewReader(starts[i]), func(_ *record, round *bookmark) bool {
			if round != nil && round.first <= position {
				best, isLater = *round, false
			}
			return round == nil
		})
		return isLater
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range s.bookmarks {
		if b.first > best.first && b.first <= position {
			best = b
		}
	}
	return best, err
}

func (s *Storage) addBookmark(b bookmark) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(s.bookmarks, b) {
		return
	}
	if len(s.bookmarks) == maxBookmarks {
		s.bookmarks = slices.Delete(s.bookmarks, 0, 1)
	}
	s.bookmarks = append(s.bookmarks, b)
}
