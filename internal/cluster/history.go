package cluster

import (
	"errors"
	"math"
	"sort"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/backend/watch"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/storage"
)

// ReadFrom implements watch.History. Watches read only up to positions that are committed, and the
// entries of those never change.
func (l roundLog) ReadFrom(position uint64) watch.Reader {
	n := l.worker.node
	local := historyReader{log: n.storage, from: position, limit: math.MaxUint64, shard: n.identity.Shard}
	history := &sharedHistory{local, n.fetchRecords}
	return func(visit func(watch.Record) bool) error {
		err := history.read(visit)
		if err != nil && n.storage.Err() != nil { // this node is about to stop, and the others have the records
			return watch.ErrStopped
		}
		return err
	}
}

// historyBytes is how many bytes of entries a historyReader requests at a time.
const historyBytes = 128 << 10

// A historyReader reads the records in the entries of the Raft log.
type historyReader struct {
	log   raft.Storage
	from  uint64 // the next position
	index uint64 // no entry before it has that position; 0 until the first search
	limit uint64 // the last index that may be read
	shard int
}

func (r *historyReader) read(visit func(watch.Record) bool) error {
	for {
		first, _ := r.log.FirstIndex()
		err := r.readEntries(first, visit)
		if now, _ := r.log.FirstIndex(); !errors.Is(err, raft.ErrCompacted) || now == first {
			return err
		}
	}
}

// readEntries is read in a log that begins at the index first.
func (r *historyReader) readEntries(first uint64, visit func(watch.Record) bool) (err error) {
	last, _ := r.log.LastIndex()
	if last = max(min(last, r.limit), first-1); r.index < first {
		if r.index, err = r.search(first, last); err != nil {
			return err
		}
		if more, err := r.readRetained(first, visit); !more {
			return err
		}
	}
	for r.index <= last {
		entries, err := r.log.Entries(r.index, last+1, historyBytes)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if more, err := r.readEntry(e, visit); !more {
				return err
			}
			r.index++
		}
	}
	return nil
}

// readRetained reads the entries before the index first, if the search has ended there. It reports whether the
// reading continues.
func (r *historyReader) readRetained(first uint64, visit func(watch.Record) bool) (more bool, err error) {
	s, ok := r.log.(*storage.Storage)
	if !ok || r.index > first {
		return true, nil
	}
	more = true
	readErr := s.ReadRetained(r.from, first, func(e *pb.Entry) bool {
		more, err = r.readEntry(e, visit)
		return more
	})
	if !more || readErr != nil {
		r.index = 0 // the next call searches again
		return false, errors.Join(err, readErr)
	}
	return true, nil
}

func (r *historyReader) readEntry(e *pb.Entry, visit func(watch.Record) bool) (more bool, err error) {
	if !group.IsRound(e) {
		return true, nil
	}
	h, data, err := group.ParseEntry(e.GetData())
	if err != nil {
		return false, err
	}
	more = true
	_, err = h.Each(data, func(previous, position uint64, record []byte) error {
		// A cursor within a gap is valid: it is a position of another shard. But one before the first record of
		// shard 0 is from another database.
		if previous != 0 || r.shard != 0 {
			previous = max(previous+1, r.from) - 1
		}
		if more && position >= r.from {
			if more = visit(watch.Record{Position: position, Previous: previous, Data: record}); more {
				r.from = position + 1
			}
		}
		return nil
	})
	return more && err == nil, err
}

// search returns the first index after which all rounds end at r.from or later.
func (r *historyReader) search(first, last uint64) (index uint64, err error) {
	n := sort.Search(int(last+1-first), func(i int) bool {
		for at := first + uint64(i); at <= last && err == nil; at++ {
			var entries []*pb.Entry
			if entries, err = r.log.Entries(at, at+1, 0); err == nil && group.IsRound(entries[0]) {
				var h group.Header
				h, _, err = group.ParseEntry(entries[0].GetData())
				return h.First+h.Records > r.from
			}
		}
		return true
	})
	if err != nil {
		return 0, err
	}
	return first + uint64(n), nil
}
