package founding

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
)

// A Node is a process with an empty directory.
type Node struct {
	Process    uint64 `json:"process"` // random at each start, and new after Machine.Restart
	Disk       uint64 `json:"disk"`    // random, and stored in the directory
	Address    string `json:"address"` // advertised
	Memory     int64  `json:"memory"`  // its limit, in bytes
	MaxVersion int    `json:"max_version"`
}

// Settings must be the same on all founders.
type Settings struct {
	Voters      int    `json:"voters"` // 0: the node only joins
	MaxItemSize int64  `json:"max_item_size"`
	Evict       string `json:"evict,omitempty"` // the name of the eviction policy; empty for none

	// Permit identifies one attempt of "weensydb cluster create". It is 0 for the settings of the node itself.
	Permit uint64 `json:"permit,omitempty"`

	Restoring bool `json:"restoring,omitempty"` // see group.Identity
}

// A Plan describes a new cluster. Nodes are in order of address, and get the IDs from 1. Those
// beyond the number of voters are learners.
type Plan struct {
	Settings
	Nodes []Node `json:"nodes"`
}

// CompareAddresses is the order of a Plan's nodes. Shorter addresses come first, so that 10.0.0.9 precedes 10.0.0.10.
func CompareAddresses(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) }

// Cluster returns the ID of the cluster, or 0 for the zero Plan. It must not change between
// versions, because pledges are stored.
func (p Plan) Cluster() uint64 {
	if len(p.Nodes) == 0 {
		return 0
	}
	b := binary.AppendVarint(binary.AppendVarint(make([]byte, 0, 256), int64(p.Voters)), p.MaxItemSize)
	for _, n := range p.Nodes { // the other fields are constant within a process
		b = binary.BigEndian.AppendUint64(b, n.Process)
	}
	if p.Restoring {
		b = append(b, 1)
	}
	sum := sha256.Sum256(b)
	return max(1, binary.BigEndian.Uint64(sum[:]))
}

// A Record is what a node stores until it is a member.
type Record struct {
	Disk   uint64 `json:"disk"`
	Pledge Plan   `json:"pledge,omitzero"`
}

// State is what an empty node tells the others. Plans are given by their Cluster.
type State struct {
	Node
	Settings
	Sees    uint64 `json:"sees"` // the Plan of its last round
	Pledged uint64 `json:"pledged"`
}

// An Answer is the result of asking one address. Exactly one of the last three fields is set.
type Answer struct {
	Address string
	Cluster uint64 // of a member
	Empty   *State
	Failure string
}
