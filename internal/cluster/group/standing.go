package group

import "cmp"

// A LogEnd is the last entry of a Raft log.
type LogEnd struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

// Behind reports whether a log is less up to date than another, by Raft's rule for votes.
func (e LogEnd) Behind(other LogEnd) bool {
	return cmp.Or(cmp.Compare(e.Term, other.Term), cmp.Compare(e.Index, other.Index)) < 0
}

// A Standing is what a node reports for the sake of a peer that may run on an old copy of its directory.
type Standing struct {
	Term   uint64   `json:"term"`
	End    LogEnd   `json:"end"`
	Voters []uint64 `json:"voters"` // of both halves of a joint configuration

	// Generations has the storage.Mark.Generation of the node, and the highest that it knows of each other member.
	Generations map[uint64]uint64 `json:"generations,omitempty"`

	// LeaderTicks counts the heartbeat intervals for which the node has led in Term. It is 0 for any other node.
	LeaderTicks uint64 `json:"ticks,omitempty"`
}
