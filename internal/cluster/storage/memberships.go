package storage

import (
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"weensydb/internal/cluster/group"
)

// RecordedMemory returns the member's own memory limit in the latest membership, in bytes, or 0 if
// that has none. It reads the whole log after the snapshot.
func (s *Storage) RecordedMemory() (limit int64, err error) {
	err = s.visitMemberships(func(m *group.Membership) bool {
		me, _ := m.Find(s.identity.Node)
		limit = me.Memory
		return true
	})
	return limit, err
}

// visitMemberships passes the membership of the snapshot to visit, and then those of the later entries,
// committed or not, until visit returns false.
func (s *Storage) visitMemberships(visit func(*group.Membership) bool) error {
	c := s.Newest()
	if !visit(&c.Membership) {
		return nil
	}
	last, _ := s.LastIndex()
	for next := c.Cursor.Index + 1; next <= last; {
		entries, err := s.Entries(next, last+1, group.RoundBytes)
		if err != nil {
			return err
		}
		for _, e := range entries {
			m, err := membershipOf(e)
			if err != nil || m != nil && !visit(m) {
				return err
			}
		}
		next += uint64(len(entries))
	}
	return nil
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
