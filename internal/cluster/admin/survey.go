package admin

import (
	"fmt"
	"slices"

	"weensydb/internal/cluster/shard"
)

// FindLeader fills in what follows from the reports of one group's nodes.
func (s *Status) FindLeader() {
	var leader *NodeStatus
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.Role == Leader && (leader == nil || n.Term > leader.Term) {
			leader = n
		}
	}
	if leader == nil {
		s.Unconfirmed = s.mayHaveSlowLeader()
		return
	}
	s.Leader = leader.ID
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.Role == Unreachable || n == leader {
			continue
		}
		if n.Role == Leader { // it has not heard of the new term yet
			n.Role, n.Ready, n.Error = Follower, false, "deposed"
		}
		n.Lag = max(leader.Commit, n.Applied) - n.Applied
	}
}

// mayHaveSlowLeader reports whether a voter follows a node that has not answered in time, or no node
// has answered in time. A voter stops following a failed leader after its election timeout. A learner
// has no such timeout, so its leader is no evidence.
func (s *Status) mayHaveSlowLeader() bool {
	var silent []uint64
	for _, n := range s.Nodes {
		if n.Error == NoAnswer {
			silent = append(silent, n.ID)
		}
	}
	followsSilent := func(n NodeStatus) bool { return n.Voter && slices.Contains(silent, n.Leader) }
	return len(silent) == len(s.Nodes) || slices.ContainsFunc(s.Nodes, followsSilent)
}

// MergeShards returns the status of a cluster, given that of each shard's group. moved says that slots have moved
// during the survey.
func MergeShards(c *shard.Catalog, groups map[int]Status, moved bool) Status {
	first := groups[0]
	status := Status{
		Cluster: fmt.Sprintf("%016x", c.Database), Leader: first.Leader, Unconfirmed: first.Unconfirmed,
		Eviction: first.Eviction, MemoryLimit: first.MemoryLimit, Moving: new(false),
	}
	for _, s := range c.Shards {
		status.addShard(&s, c.Slots(s.ID).Len(), groups[s.ID])
	}
	status.SetWarnings()
	if b := status.Balance; b != nil {
		b.Moving = b.Moving || moved // the coordinator may have answered before that move began
		*status.Moving = *status.Moving || b.Moving
		recovering := !status.Shards[0].Available
		explained := slices.ContainsFunc(status.Shards, holdsUpMoves) || slices.Contains(status.Notes, b.Problem)
		if b.Problem != "" && recovering {
			status.Warnings = append(status.Warnings, b.Problem)
			status.Notes = append(status.Notes, b.Problem)
		} else if b.Problem != "" && !explained {
			status.Warnings = append(status.Warnings, "slots cannot move: "+b.Problem)
		}
	}
	return status
}

// holdsUpMoves reports whether moves wait for a shard, which is normal or has a warning of its own.
func holdsUpMoves(s ShardStatus) bool { return s.State == shard.Joining.String() || !s.Available }

// addShard adds the status of a shard's group.
func (s *Status) addShard(listed *shard.Shard, slots int, g Status) {
	isListed := g.Cluster == fmt.Sprintf("%016x", listed.Group)
	added := ShardStatus{
		ID: listed.ID, Slots: slots, State: listed.State.String(), Leader: g.Leader, Unconfirmed: g.Unconfirmed,
		Available: g.Leader != 0 && isListed, Version: g.Version, Eviction: g.Eviction, MemoryLimit: g.MemoryLimit,
	}
	for _, n := range g.Nodes {
		if n.Role == Leader || g.Leader == 0 && n.Role != Unreachable {
			added.Items, added.Bytes = n.Items, n.Bytes
		}
		if n.Role == Leader && listed.ID == 0 {
			s.Balance = n.Balance
		}
		n.Shard, n.Balance = new(listed.ID), nil
		s.Nodes = append(s.Nodes, n)
	}
	if g.Version != 0 && (s.Version == 0 || g.Version < s.Version) {
		s.Version = g.Version
	}
	s.Shards = append(s.Shards, added)
	*s.Moving = *s.Moving || listed.State != shard.Active || slots == 0
}
