package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/founding"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/cluster/transport"
)

// wantedShard returns the shard that a node with an empty directory enters.
func (c *Config) wantedShard() int {
	if c.Shard == nil {
		return 0
	}
	return *c.Shard
}

// checkShard refuses the directory of another shard.
func (c *Config) checkShard(id group.Identity) error {
	if c.Shard == nil || *c.Shard == id.Shard {
		return nil
	}
	return &transport.Refusal{Cause: transport.WrongCluster, Text: fmt.Sprintf(
		"%s belongs to shard %d, not to shard %d: correct --shard, or use an empty directory; a copy of another node's directory cannot be used",
		c.Dir, id.Shard, *c.Shard)}
}

func isOfFirstShard(r admin.Probe) bool { return r.Shard == 0 && r.Cluster != 0 }

// ofFirstShard returns the answers that concern a new node of shard 0. If no member of that shard is
// among them, a member of another stands for one, so that no second cluster is founded.
func ofFirstShard(replies []admin.Probe) (answers []founding.Answer) {
	direct := slices.ContainsFunc(replies, isOfFirstShard)
	for _, r := range replies {
		switch {
		case r.Shard == 0:
			answers = append(answers, r.Answer)
		case direct || r.Cluster == 0:
		case r.Catalog == nil || len(r.Catalog.Shards[0].Addresses) == 0:
			answers = append(answers, founding.Answer{Address: r.Address, Failure: "it does not know the nodes of shard 0 yet"})
		default:
			answers = append(answers, anyMember(&r.Catalog.Shards[0]))
		}
	}
	return answers
}

func anyMember(s *shard.Shard) founding.Answer {
	return founding.Answer{Address: s.Addresses[rand.IntN(len(s.Addresses))], Cluster: s.Group}
}

// enterShard is the round of a node for a shard other than 0. It proposes the group ID that its directory
// holds. The coordinator lists the first proposal without voters, until that directory has founded the group.
func (n *newcomer) enterShard(ctx context.Context, replies []admin.Probe) (s *storage.Storage, reason string, err error) {
	self, id := n.machine.Self, n.wantedShard()
	members := slices.DeleteFunc(slices.Clone(replies), func(r admin.Probe) bool { return r.Cluster == 0 })
	if len(members) == 0 {
		reason = fmt.Sprintf("waiting for a member of a cluster to admit it to shard %d", id)
		if i := slices.IndexFunc(replies, func(r admin.Probe) bool { return r.Failure != "" }); i >= 0 {
			reason += ": " + replies[i].Address + ": " + replies[i].Failure
		} else {
			reason += ": the nodes in --join are empty; " + founding.CreateAdvice
		}
		return nil, reason, nil
	}
	via := members[rand.IntN(len(members))]
	proposal := shard.Shard{ID: id, Group: self.Disk + 2*uint64(id), Addresses: []string{self.Address}} // Disk is odd, so this is not 0
	ctx, cancel := context.WithTimeout(ctx, joinTimeouts*n.patience())
	defer cancel()
	call := admin.Commands[shard.Add].NewCall(admin.CommandRequest{
		Command:     shard.Command{Kind: shard.Add, Shard: proposal},
		MaxItemSize: n.MaxItemSize, Protection: n.protection(), EnableShards: n.EnableShards,
	})
	call.Wait = n.ElectionTimeout
	answer, err := n.client(via.Address, via.Cluster).Send(ctx, call)
	a := admin.As[admin.CommandReply](answer)
	c, confirmed := a.Catalog, err == nil || errors.Is(err, shard.ErrExists)
	if !confirmed && admin.IsRefusal(err) {
		refusal := &transport.Refusal{Text: err.Error()}
		if errors.Is(err, shard.ErrDisabled) {
			refusal.Text += ", or start this node with --enable-shards"
		}
		return nil, "", fmt.Errorf("cannot join shard %d at %s: %w", id, via.Address, refusal)
	}
	if !confirmed { // an existing shard can be repaired without the coordinator
		c = via.Catalog
	}
	if c == nil || c.Find(id) == nil || len(c.Find(id).Addresses) == 0 {
		return nil, fmt.Sprintf("waiting for admission to shard %d: %v", id, err), nil
	}
	switch listed := c.Find(id); {
	case listed.Voters > 0:
		return n.join(ctx, anyMember(listed), c.Database)
	case listed.Group != proposal.Group || listed.Addresses[0] != self.Address:
		return nil, fmt.Sprintf("waiting for the node at %s to found shard %d; if it has lost its directory or its address, run 'weensydb cluster shard remove %[2]d'",
			listed.Addresses[0], id), nil
	case !confirmed:
		return nil, fmt.Sprintf("waiting for admission to shard %d: %v", id, err), nil
	}
	if err := n.matchMemory(ctx, via.Address); err != nil {
		return nil, fmt.Sprintf("waiting for admission to shard %d: %v", id, err), nil
	}
	options := n.options
	options.Version, options.Eviction, options.MemoryLimit = a.Version, a.Eviction, a.MemoryLimit
	s, err = storage.FoundShard(options, group.Identity{
		Cluster: proposal.Group, Node: 1, Address: self.Address, MaxItemSize: n.MaxItemSize, Shard: id, Database: c.Database,
		Restoring: a.Restoring,
	})
	if err == nil {
		n.Logger.Info("founded a shard", "shard", id)
	}
	return s, "", err
}
