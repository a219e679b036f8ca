package storage

import (
	"cmp"
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"weensydb/internal/cluster/group"
)

// RecordedMemory returns the member's own memory limit in the latest membership, committed or not, in
// bytes, or 0 if that has none.
func (s *Storage) RecordedMemory() (int64, error) {
	latest := s.Newest().Membership
	changes, err := s.MembershipChanges()
	if err != nil {
		return 0, err
	}
	for _, e := range changes {
		m, err := membershipOf(e)
		if err != nil {
			return 0, err
		}
		if m != nil {
			latest = *m
		}
	}
	me, _ := latest.Find(s.identity.Node)
	return me.Memory, nil
}

// MembershipChanges returns the entries after the newest snapshot that change the membership, committed or not.
// It reads no others.
func (s *Storage) MembershipChanges() (changes []*pb.Entry, _ error) {
	s.mu.Lock()
	indexes := slices.Clone(s.outline.changesAfter(s.newest.Cursor.Index))
	s.mu.Unlock()
	for _, index := range indexes {
		entries, err := s.Entries(index, index+1, 0)
		if err != nil {
			return nil, cmp.Or(s.Err(), err)
		}
		changes = append(changes, entries...)
	}
	return changes, nil
}

// membershipOf returns the membership that an entry sets, or nil.
func membershipOf(e *pb.Entry) (*group.Membership, error) {
	if e.GetType() != pb.EntryConfChangeV2 {
		return nil, nil
	}
	var change pb.ConfChangeV2
	if err := proto.Unmarshal(e.GetData(), &change); err != nil {
		return nil, fmt.Errorf("entry %d: %w", e.GetIndex(), err)
	}
	if len(change.GetContext()) == 0 { // the end of a joint configuration
		return nil, nil
	}
	m, err := group.ParseMembership(change.GetContext())
	if err != nil {
		return nil, fmt.Errorf("entry %d: %w", e.GetIndex(), err)
	}
	return &m, nil
}
