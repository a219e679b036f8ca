package server

import (
	"fmt"

	"weensydb/internal/base/slot"
)

// A shardDirectory is a backend.Router whose cluster may have shards.
type shardDirectory interface {
	// Directory returns the version of the catalog, the shard of each slot, and the node's own shard.
	// owners is nil without shards.
	Directory() (version uint64, owners *[slot.Count]uint8, own int)
}

func (e *env) directory() (version uint64, owners *[slot.Count]uint8, own int) {
	if r, ok := e.router.(shardDirectory); ok {
		return r.Directory()
	}
	return 0, nil, 0
}

// listShards answers shards from what this node knows, without asking a leader.
func (s *Session) listShards() {
	version, owners, own := s.env.directory()
	if owners != nil {
		role := "follower"
		if s.env.router.Term() != nil {
			role = "leader"
		}
		s.line(fmt.Sprintf("SHARD %d %s %d", own, role, version))
	}
	if owners == nil || s.req.Delta == version {
		s.rows().end()
	} else {
		s.start(&slotList{owners: owners})
	}
}

// A slotList lists the ranges of slots that have one owner.
type slotList struct {
	basicActivity
	owners *[slot.Count]uint8
	next   int
}

func (l *slotList) step(s *Session) {
	if l.next == len(l.owners) {
		s.endListing()
		return
	}
	first, owner := l.next, l.owners[l.next]
	for l.next < len(l.owners) && l.owners[l.next] == owner {
		l.next++
	}
	s.line(fmt.Sprintf("SLOTS %d %d %d", first, l.next-1, owner))
}
