package cluster

import (
	"context"
	"fmt"
	"slices"

	"weensydb/internal/cluster/shard"
	"weensydb/store"
)

// ShardStatus describes a shard.
type ShardStatus struct {
	ID        int    `json:"id"`
	Slots     int    `json:"slots"`
	Items     int64  `json:"items"`
	Bytes     int64  `json:"bytes"`
	State     string `json:"state"`  // "joining", "active" or "leaving"
	Leader    uint64 `json:"leader"` // 0 if there is none
	Available bool   `json:"available"`
	Version   int    `json:"version"` // the format that it writes; 0 if unknown

	Eviction    store.Eviction `json:"eviction"`               // its logged policy
	MemoryLimit int64          `json:"memory_limit,omitempty"` // of cache_memlimit, in bytes, or 0

	Unconfirmed bool `json:"leader_unconfirmed,omitempty"` // as in Status; Available is then false
}

// Shards describes the shards without asking other nodes, or returns nil if they are not enabled. It sets
// only ID, Slots, State, and Available, which says that this node has a channel to the shard's leader.
// progress is nil unless this node is the coordinator.
func (n *Node) Shards() (shards []ShardStatus, progress *shard.Progress) {
	catalog := n.gateway.Catalog()
	if catalog == nil {
		return nil, nil
	}
	for _, s := range catalog.Shards {
		shards = append(shards, ShardStatus{ID: s.ID, Slots: catalog.Slots(s.ID).Len(), State: s.State.String(), Available: n.gateway.Reaches(&s)})
	}
	return shards, n.balance()
}

// balance returns nil unless this node is the coordinator.
func (n *Node) balance() *shard.Progress {
	if l := n.table.leader.Load(); l != nil && n.identity.Shard == 0 {
		return new(l.Progress())
	}
	return nil
}

// surveyShards asks the members of all shards for their status.
func (sv *surveyor) surveyShards(ctx context.Context, c *shard.Catalog) Status {
	groups, movedBefore := map[int]Status{}, c.Moved
	for { // the answers may bring a catalog with further shards
		missing := slices.DeleteFunc(slices.Clone(c.Shards), func(s shard.Shard) bool { _, ok := groups[s.ID]; return ok })
		if len(missing) == 0 {
			break
		}
		for i, g := range inParallel(missing, func(s shard.Shard) Status { return sv.surveyShard(ctx, &s) }) {
			groups[missing[i].ID] = g
		}
		c = sv.gateway.Catalog()
	}
	status := Status{Cluster: fmt.Sprintf("%016x", c.Database), Leader: groups[0].Leader, Eviction: groups[0].Eviction, Moving: new(false)}
	status.Unconfirmed, status.MemoryLimit = groups[0].Unconfirmed, groups[0].MemoryLimit
	for _, s := range c.Shards {
		status.addShard(&s, c.Slots(s.ID).Len(), groups[s.ID])
	}
	status.compareProtection()
	status.compareFormats()
	status.compareLeaseFormat()
	status.compareEviction()
	status.compareQuotas()
	status.compareMemoryLimit()
	if b := status.Balance; b != nil {
		b.Moving = b.Moving || c.Moved != movedBefore // the coordinator may have answered before that move began
		*status.Moving = *status.Moving || b.Moving
		recovering := !status.Shards[0].Available
		explained := slices.ContainsFunc(status.Shards, holdsUpMoves) || slices.Contains(status.Notes, b.Problem)
		if b.Problem != "" && recovering {
			status.note("%s", b.Problem)
		} else if b.Problem != "" && !explained {
			status.warn("slots cannot move: %s", b.Problem)
		}
	}
	return status
}

// holdsUpMoves reports whether moves wait for a shard, which is normal or has a warning of its own.
func holdsUpMoves(s ShardStatus) bool { return s.State == shard.Joining.String() || !s.Available }

func (sv *surveyor) surveyShard(ctx context.Context, s *shard.Shard) (status Status) {
	if s.ID == sv.identity.Shard {
		return sv.surveyGroup(ctx, sv.identity.Cluster, sv.view.members())
	}
	search, cancel := context.WithTimeout(ctx, max(sv.config.ElectionTimeout, DefaultElectionTimeout))
	defer cancel()
	knowsMembers := func(r *reply) bool { return r.shard == s.ID && len(r.members.Members) > 0 }
	if r := sv.find(search, s.Addresses, knowsMembers); r != nil {
		return sv.surveyGroup(ctx, r.Cluster, r.members)
	}
	for i, address := range s.Addresses { // the catalog says only how many vote; learners are usually the newest
		status.Nodes = append(status.Nodes, NodeStatus{Address: address, Voter: i < s.Voters, Role: Unreachable, Error: noAnswer})
	}
	if sv.gateway.Reaches(s) {
		status.markUnconfirmed()
	} else {
		status.warn("no node answers, so the shard is unavailable")
	}
	return status
}

// addShard adds the status of a shard's group.
func (s *Status) addShard(listed *shard.Shard, slots int, g Status) {
	added := ShardStatus{ID: listed.ID, Slots: slots, State: listed.State.String(), Leader: g.Leader, Available: g.Leader != 0, Version: g.Version, Eviction: g.Eviction}
	added.Unconfirmed, added.MemoryLimit = g.Unconfirmed, g.MemoryLimit
	if added.Available && g.Cluster != fmt.Sprintf("%016x", listed.Group) {
		added.Available = false
		g.note("it was recovered, and is unavailable until shard 0 has reached all shards and rebuilt the catalog")
	}
	for _, n := range g.Nodes {
		if n.Role == Leader || g.Leader == 0 && n.Role != Unreachable {
			added.Items, added.Bytes = n.Items, n.Bytes
		}
		if n.Role == Leader && listed.ID == 0 {
			s.Balance = n.Balance
		}
		first := slices.IndexFunc(s.Nodes, func(n NodeStatus) bool { return n.Role == Leader })
		if n.Role == Leader && first >= 0 && usersDiffer(&n, &s.Nodes[first]) {
			g.note("its leader has other users than that of shard %d; give all nodes the same auth file", *s.Nodes[first].Shard)
		}
		n.Shard, n.Balance = new(listed.ID), nil
		s.Nodes = append(s.Nodes, n)
	}
	for _, warning := range g.Warnings {
		switch {
		case listed.State == shard.Joining && warning == fmt.Sprintf(oneVoter, "shard"):
		case slices.Contains(g.Notes, warning):
			s.note("shard %d: %s", listed.ID, warning)
		default:
			s.warn("shard %d: %s", listed.ID, warning)
		}
	}
	if g.Version != 0 && (s.Version == 0 || g.Version < s.Version) {
		s.Version = g.Version
	}
	s.Shards, *s.Moving = append(s.Shards, added), *s.Moving || listed.State != shard.Active || slots == 0
}

// Of returns the nodes, leader and version of one shard. A cluster without shards is shard 0.
func (s Status) Of(id int) Status {
	if len(s.Shards) == 0 && id == 0 {
		return s
	}
	part := Status{Cluster: s.Cluster, Nodes: slices.DeleteFunc(slices.Clone(s.Nodes), func(n NodeStatus) bool { return n.Shard == nil || *n.Shard != id })}
	if i := slices.IndexFunc(s.Shards, func(s ShardStatus) bool { return s.ID == id }); i >= 0 {
		part.Leader, part.Version, part.Unconfirmed = s.Shards[i].Leader, s.Shards[i].Version, s.Shards[i].Unconfirmed
	}
	return part
}

// Balanced reports whether all shards are available and own slots, and no slot has to move.
func (s Status) Balanced() bool {
	return s.Balance != nil && !s.Balance.Moving &&
		!slices.ContainsFunc(s.Shards, func(s ShardStatus) bool { return !s.Available || s.Slots == 0 || s.State != shard.Active.String() })
}

// Catalog returns the newest catalog that the node has seen, or nil if shards are not enabled.
func (n *Node) Catalog() *shard.Catalog { return n.gateway.Catalog() }
