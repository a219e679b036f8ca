package storage

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"weensydb/internal/cluster/group"
	"weensydb/stable"
)

var _ raft.Storage = (*Storage)(nil)

// InitialState returns the state of the last Save, with a commit index between the snapshot's
// and the last index, and the configuration of Newest.
func (s *Storage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	commit := min(max(s.state.Commit, s.newest.Cursor.Index), s.outline.last())
	return &pb.HardState{Term: new(s.state.Term), Vote: new(s.state.Vote), Commit: &commit}, s.newest.Membership.ConfState(), nil
}

// Entries implements raft.Storage. If an entry cannot be read, the Storage fails and the error
// is raft.ErrCompacted, since Raft panics on any other. If a compaction has removed an entry,
// FirstIndex is beyond it when Entries returns.
func (s *Storage) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	var entries []*pb.Entry
	var size uint64
	add := func(e *pb.Entry) bool {
		if size += uint64(proto.Size(e)); size > maxSize && len(entries) > 0 {
			return false
		}
		entries = append(entries, e)
		return true
	}
	for ; ; lo++ {
		stream, next, err := s.fromMemory(lo, hi, add)
		if err != nil {
			return nil, err
		}
		if next.Index == 0 {
			return entries, nil
		}
		e, _, err := s.read(stream, next)
		if errors.Is(err, stable.ErrNoRecord) {
			s.noteCompacted(next.Index)
		}
		if err != nil {
			return nil, raft.ErrCompacted
		}
		if !add(e) {
			return entries, nil
		}
	}
}

// fromMemory passes the entries from lo to hi to add, until it returns false. If the first one
// is only on disk, it returns where to read it instead.
func (s *Storage) fromMemory(lo, hi uint64, add func(*pb.Entry) bool) (stream uint64, next point, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	cached := s.recent.from(lo)
	switch {
	case lo <= s.outline.base().Index:
		return 0, point{}, raft.ErrCompacted
	case hi > s.outline.last()+1:
		return 0, point{}, raft.ErrUnavailable
	case lo >= hi:
		return 0, point{}, nil
	case len(cached) == 0 || cached[0].GetIndex() > lo:
		return s.stream, s.outline.at(lo), nil
	}
	for _, e := range cached[:hi-lo] {
		if !add(e) {
			break
		}
	}
	return 0, point{}, nil
}

// read reads an entry that was appended, and returns the position of its record. Any error
// but a concurrent compaction or Close fails the Storage.
func (s *Storage) read(stream uint64, p point) (e *pb.Entry, position uint64, err error) {
	from, err := s.log.Read(stream, p.Index)
	if errors.Is(err, stable.ErrNoRecord) || errors.Is(err, stable.ErrClosed) {
		return nil, 0, err
	}
	var r record
	if err == nil {
		r, err = parseRecord(from)
	}
	if err != nil {
		s.fail(fmt.Errorf("cannot read entry %d of the log: %w", p.Index, Explain(err)))
		return nil, 0, err
	}
	if r.entry.GetTerm() != p.Term { // a concurrent Save has replaced it
		return nil, 0, stable.ErrNoRecord
	}
	return r.entry, from.Position, nil
}

// Term implements raft.Storage.
func (s *Storage) Term(i uint64) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case i < s.outline.base().Index:
		return 0, raft.ErrCompacted
	case i > s.outline.last():
		return 0, raft.ErrUnavailable
	}
	return s.outline.at(i).Term, nil
}

// FirstIndex implements raft.Storage.
func (s *Storage) FirstIndex() (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.outline.base().Index + 1, nil
}

// LastIndex implements raft.Storage.
func (s *Storage) LastIndex() (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.outline.last(), nil
}

// Snapshot implements raft.Storage, with Newest.
func (s *Storage) Snapshot() (*pb.Snapshot, error) {
	c := s.Newest()
	if c.Cursor.Index == 0 {
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	return c.Snapshot(), nil
}

// Newest returns the checkpoint of the newest snapshot, which is zero if there is none. A
// snapshot that Save installs counts at once.
func (s *Storage) Newest() group.Checkpoint {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.newest
}
