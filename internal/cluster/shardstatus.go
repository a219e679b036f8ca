package cluster

import (
	"context"
	"slices"

	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/shard"
)

// Shards describes the shards without asking other nodes, or returns nil if they are not enabled. It sets
// only ID, Slots, State, and Available, which says that this node has a channel to the shard's leader.
// progress is nil unless this node is the coordinator.
func (n *Node) Shards() (shards []admin.ShardStatus, progress *shard.Progress) {
	catalog := n.gateway.Catalog()
	if catalog == nil {
		return nil, nil
	}
	for _, s := range catalog.Shards {
		shards = append(shards, admin.ShardStatus{ID: s.ID, Slots: catalog.Slots(s.ID).Len(), State: s.State.String(), Available: n.gateway.Reaches(&s)})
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
func (sv *surveyor) surveyShards(ctx context.Context, c *shard.Catalog) admin.Status {
	groups, movedBefore := map[int]admin.Status{}, c.Moved
	for { // the answers may bring a catalog with further shards
		missing := slices.DeleteFunc(slices.Clone(c.Shards), func(s shard.Shard) bool { _, ok := groups[s.ID]; return ok })
		if len(missing) == 0 {
			break
		}
		for i, g := range chans.InParallel(missing, func(s shard.Shard) admin.Status { return sv.surveyShard(ctx, &s) }) {
			groups[missing[i].ID] = g
		}
		c = sv.gateway.Catalog()
	}
	return admin.MergeShards(c, groups, c.Moved != movedBefore)
}

func (sv *surveyor) surveyShard(ctx context.Context, s *shard.Shard) (status admin.Status) {
	if s.ID == sv.identity.Shard {
		return sv.surveyGroup(ctx, sv.identity.Cluster, sv.view.members())
	}
	search, cancel := context.WithTimeout(ctx, sv.config.patience())
	defer cancel()
	knowsMembers := func(r *admin.Probe) bool { return r.Shard == s.ID && len(r.Members.Members) > 0 }
	if r := sv.find(search, s.Addresses, knowsMembers); r != nil {
		return sv.surveyGroup(ctx, r.Cluster, r.Members)
	}
	for i, address := range s.Addresses { // the catalog says only how many vote; learners are usually the newest
		status.Nodes = append(status.Nodes, admin.NodeStatus{Address: address, Voter: i < s.Voters, Role: admin.Unreachable, Error: admin.NoAnswer})
	}
	status.Unconfirmed = sv.gateway.Reaches(s)
	return status
}

// Catalog returns the newest catalog that the node has seen, or nil if shards are not enabled.
func (n *Node) Catalog() *shard.Catalog { return n.gateway.Catalog() }
