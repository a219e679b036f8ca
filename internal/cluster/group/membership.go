// Package group defines the data that the parts of a cluster node share: identities,
// membership, log entries and checkpoints, with their stored formats.
package group

import (
	"encoding/json"
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/backend/health"
	"weensydb/internal/storage/store"
)

// An Identity binds a data directory to one member of one cluster. Only Address and Moves change.
type Identity struct {
	Cluster     uint64 `json:"cluster"` // random
	Node        uint64 `json:"node"`    // from 1, and never reused within a cluster
	Address     string `json:"address"` // the advertised peer address
	MaxItemSize int64  `json:"max_item_size"`
	Moves       uint64 `json:"moves,omitempty"` // how often Address has changed

	// Only in a shard other than 0. Cluster is then the ID of the shard's Raft group. A node that was recovered
	// without a catalog has its former Cluster in Database, since shards may have been enabled without it.
	Shard    int    `json:"shard,omitempty"`
	Database uint64 `json:"database,omitempty"` // as in the catalog

	// Restoring says that the node has entered the cluster during the restore for which that was founded.
	// It serves clients only under a catalog that is Restored.
	Restoring bool `json:"restoring,omitempty"`
}

// A Member is a node as the replicated log describes it.
type Member struct {
	ID         uint64 `json:"id"`
	Address    string `json:"address"`            // the advertised peer address
	Memory     int64  `json:"memory"`             // its memory limit in bytes; 0 if not reported yet
	MaxVersion int    `json:"max_version"`        // the newest format that it supports
	Token      uint64 `json:"token,omitempty"`    // chosen by a joining node, so that it can repeat its request
	Moves      uint64 `json:"moves,omitempty"`    // as in its Identity
	MovedAt    uint64 `json:"moved_at,omitempty"` // the LastID when its last move was recorded
}

// Membership is the configuration of a cluster. Values are shared, so its slices are never
// modified in place.
type Membership struct {
	Version int      `json:"version"` // the format that the cluster writes
	LastID  uint64   `json:"last_id"` // the highest node ID issued
	Members []Member `json:"members"` // in order of ID

	Eviction store.Eviction `json:"eviction,omitempty"` // the policy of its leaders

	// MemoryLimit is that of cache_memlimit, in bytes, or 0. It ends when the Memory of a member changes.
	MemoryLimit int64 `json:"memory_limit,omitempty"`

	// LastBackup is when a backup was last verified, in Unix ms, or 0. With shards, only shard 0 has it.
	LastBackup int64 `json:"last_backup,omitempty"`

	// Protection has the checks of clients that all members have made. A member that lacks one stops. Waived has
	// those that an administrator has lifted, until a member runs without one of them.
	Protection health.Protection `json:"protection,omitzero"`
	Waived     health.Protection `json:"waived,omitzero"`

	// The sets of Raft's configuration. Outgoing is empty except during joint consensus.
	Voters       []uint64 `json:"voters"`
	Learners     []uint64 `json:"learners,omitempty"`
	Outgoing     []uint64 `json:"outgoing,omitempty"`
	LearnersNext []uint64 `json:"learners_next,omitempty"`
}

// Alone returns the Membership of a new cluster, whose only voter is m.
func Alone(m Member) Membership {
	return Membership{Version: MaxVersion, LastID: m.ID, Members: []Member{m}, Voters: []uint64{m.ID}}
}

// Find returns the member with an ID.
func (m *Membership) Find(id uint64) (Member, bool) {
	i := slices.IndexFunc(m.Members, func(member Member) bool { return member.ID == id })
	if i < 0 {
		return Member{}, false
	}
	return m.Members[i], true
}

// Removed reports whether id was a member once and is none now.
func (m *Membership) Removed(id uint64) bool {
	_, ok := m.Find(id)
	return !ok && id != 0 && id <= m.LastID
}

// Votes reports whether id is a voter, in either half of a joint configuration.
func (m *Membership) Votes(id uint64) bool {
	return slices.Contains(m.Voters, id) || slices.Contains(m.Outgoing, id)
}

// Memory returns the smallest memory limit among the members, and at most own.
func (m *Membership) Memory(own int64) int64 {
	for _, member := range m.Members {
		if member.Memory > 0 {
			own = min(own, member.Memory)
		}
	}
	return own
}

// Limit returns the memory limit that a member has as the leader: Memory, or MemoryLimit if that is lower.
func (m *Membership) Limit(id uint64, own int64) int64 {
	me, _ := m.Find(id)
	if ending := me.Memory != own; ending || m.MemoryLimit == 0 {
		return m.Memory(own)
	}
	return min(m.Memory(own), m.MemoryLimit)
}

// ConfState returns m in Raft's form. A joint configuration always ends by itself.
func (m *Membership) ConfState() *pb.ConfState {
	return &pb.ConfState{
		Voters: slices.Clone(m.Voters), Learners: slices.Clone(m.Learners),
		VotersOutgoing: slices.Clone(m.Outgoing), LearnersNext: slices.Clone(m.LearnersNext),
		AutoLeave: new(len(m.Outgoing) > 0),
	}
}

// WithConfState returns m with the sets of c, and without the members that c lacks.
func (m Membership) WithConfState(c *pb.ConfState) Membership {
	m.Voters, m.Learners = slices.Clone(c.GetVoters()), slices.Clone(c.GetLearners())
	m.Outgoing, m.LearnersNext = slices.Clone(c.GetVotersOutgoing()), slices.Clone(c.GetLearnersNext())
	m.Members = slices.DeleteFunc(slices.Clone(m.Members), func(member Member) bool {
		return !m.Votes(member.ID) && !slices.Contains(m.Learners, member.ID)
	})
	return m
}

// Encode returns m as JSON. It is the context of a configuration change in the log.
func (m *Membership) Encode() []byte {
	b, _ := json.Marshal(m) // it has only numbers and strings
	return b
}

// ParseMembership is the inverse of Encode.
func ParseMembership(b []byte) (m Membership, err error) {
	if err := json.Unmarshal(b, &m); err != nil {
		return m, fmt.Errorf("invalid membership: %w", err)
	}
	return m, checkVersion(m.Version)
}
