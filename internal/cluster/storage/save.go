package storage

import (
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/wal"
)

// fullRetry is how often the backlog is tried again on a full disk.
const fullRetry = 20 * time.Millisecond

// A write is the part of a Write that has not reached the log yet.
type write struct {
	number  uint64
	install *installation
	entries []*pb.Entry
	stream  uint64
	state   group.HardState
	voted   bool // the term or vote has changed, and no record has it yet
	logged  bool // a record was appended
}

// Save makes w visible at once and durable later. It never blocks: on a full disk, w waits in
// memory. Calls must not overlap. A Write that does not fit the log fails the Storage.
func (s *Storage) Save(w group.Write) {
	s.mu.Lock()
	next, err := s.accept(&w)
	if err != nil {
		s.failLocked(err)
	}
	done := len(s.backlog) == 0 && next.install == nil && s.append(&next) == wal.OK
	if !done {
		next.entries = slices.Clone(next.entries)
		s.backlog = append(s.backlog, next)
		s.mu.Unlock()
		chans.Signal(s.wake)
		return
	}
	s.recent.evict(s.outline.last()+1, s.options.sizes.recent)
	s.finishAndUnlock(&next)
}

// accept applies w to the state in memory.
func (s *Storage) accept(w *group.Write) (write, error) {
	next := write{number: w.Number, entries: w.Entries, state: w.State}
	next.voted = len(w.Entries) == 0 && (w.State.Term != s.state.Term || w.State.Vote != s.state.Vote)
	if w.Install != nil {
		if s.received == nil || pointOf(&s.received.Checkpoint) != pointOf(w.Install) {
			return next, fmt.Errorf("the snapshot of entry %d was not received", w.Install.Cursor.Index)
		}
		next.install, next.voted = s.beginInstall(w.State), false
	}
	for _, e := range w.Entries {
		if err := s.outline.add(e); err != nil {
			return next, err
		}
		s.recent.add(e)
	}
	s.state, next.stream = w.State, s.stream
	next.state.Commit = min(next.state.Commit, s.outline.last())
	return next, nil
}

// append appends the records of w as far as the log has room, and removes them from w.
func (s *Storage) append(w *write) wal.Verdict {
	if s.err != nil {
		return wal.Broken
	}
	for w.voted || len(w.entries) > 0 {
		s.payload = w.next()
		room, verdict := s.log.Reserve(s.payload.Size(), 0)
		switch e := s.payload.entry; {
		case verdict != wal.OK:
			return verdict
		case e == nil:
			s.position, w.voted = s.log.Append(room, 0, 0, kindState, &s.payload), false
		default:
			s.position, w.entries = s.log.Append(room, w.stream, e.GetIndex(), kindEntry, &s.payload), w.entries[1:]
		}
		s.payload, w.logged = record{}, true
	}
	return wal.OK
}

// next returns the next record of w.
func (w *write) next() record {
	r := record{state: w.state}
	if len(w.entries) > 0 {
		r.entry = w.entries[0]
		r.state.Commit = min(r.state.Commit, r.entry.GetIndex())
	}
	return r
}

// finishAndUnlock has w reported when its records and all earlier ones are durable.
func (s *Storage) finishAndUnlock(w *write) {
	switch {
	case w.logged:
		s.syncing = append(s.syncing, w.number)
		position := s.position
		s.mu.Unlock()
		s.log.WhenSynced(position, s.onSynced)
	case len(s.syncing) > 0:
		s.syncing[len(s.syncing)-1] = w.number
		s.mu.Unlock()
	default:
		s.reportAndUnlock(w.number)
	}
}

// synced is called once for each element of syncing. The calls may overtake each other, but
// the log becomes durable in order, so n calls prove the first n elements.
func (s *Storage) synced() {
	s.mu.Lock()
	number := s.syncing[0]
	s.syncing = slices.Delete(s.syncing, 0, 1)
	s.reportAndUnlock(number)
}

// reportAndUnlock calls Options.Synced, or leaves that to a goroutine that is in it.
func (s *Storage) reportAndUnlock(number uint64) {
	s.durable = number
	if !s.reporting {
		s.reporting = true
		for s.reported < s.durable {
			number, s.reported = s.durable, s.durable
			s.mu.Unlock()
			s.options.Synced(number)
			s.mu.Lock()
		}
		s.reporting = false
	}
	s.mu.Unlock()
}

// drain works on the backlog until the Storage fails or is closed.
func (s *Storage) drain() {
	for stop := s.stop; ; {
		var retry <-chan time.Time
		switch verdict, size := s.flush(); {
		case verdict == wal.Wait:
			s.log.WhenRoom(size, 0, func() { chans.Signal(s.wake) })
		case verdict == wal.TooBig:
			s.fail(fmt.Errorf("an entry of %d bytes does not fit in a segment", size))
			return
		case verdict == wal.Broken:
			s.fail(s.log.Err()) // unless the Storage has failed already
			return
		case stop == nil:
			return
		case verdict == wal.Full:
			retry = time.After(fullRetry)
		}
		select {
		case <-s.wake:
		case <-retry:
		case <-stop:
			stop = nil // flush until it would have to wait for space
		case <-s.log.Failed():
			s.fail(s.log.Err())
			return
		}
	}
}

// flush writes the backlog. If the log refuses a record, it returns why, and the record's size.
func (s *Storage) flush() (verdict wal.Verdict, size int) {
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.recent.evict(s.firstUnwritten(), s.options.sizes.recent)
	}()
	for {
		s.mu.Lock()
		if len(s.backlog) == 0 {
			s.mu.Unlock()
			return wal.OK, 0
		}
		w := &s.backlog[0]
		if i := w.install; i != nil && s.err == nil {
			w.install = nil
			position := s.position
			s.mu.Unlock()
			if err := i.commit(position); err != nil {
				s.fail(fmt.Errorf("cannot install the snapshot from the leader: %w", err))
			}
			continue
		}
		if verdict := s.append(w); verdict != wal.OK {
			r := w.next()
			s.mu.Unlock()
			return verdict, r.Size()
		}
		done := *w
		*w, s.backlog = write{}, s.backlog[1:]
		s.finishAndUnlock(&done)
	}
}

// firstUnwritten returns the index from which the log on disk may differ from that in memory.
func (s *Storage) firstUnwritten() uint64 {
	first := s.outline.last() + 1
	for i := range s.backlog {
		if entries := s.backlog[i].entries; len(entries) > 0 {
			first = min(first, entries[0].GetIndex())
		}
	}
	return first
}
