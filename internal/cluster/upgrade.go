package cluster

import (
	"context"
	"fmt"
	"slices"

	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/shard"
)

// upgradeAll switches the format of every shard, and returns the lowest versions of any shard, before and after.
func (adm *administrator) upgradeAll(ctx context.Context, c *shard.Catalog, q peerCall) answer {
	status := adm.surveyor.surveyShards(ctx, c)
	if a, postponed := status.postponeUpgrade(); postponed {
		return a
	}
	c = adm.gateway.Catalog() // the survey may have found further shards
	answers := inParallel(c.Shards, func(s shard.Shard) answer { return adm.forwardTo(ctx, s.ID, q) })
	all := answers[0]
	for i, a := range answers {
		if a.Error != "" {
			return answer{Error: fmt.Sprintf("shard %d: %s", c.Shards[i].ID, a.Error)}
		}
		all.From, all.To = min(all.From, a.From), min(all.To, a.To)
	}
	for _, s := range adm.surveyor.surveyShards(ctx, c).Shards {
		if added := c.Find(s.ID) == nil; added && s.Version < all.To {
			return answer{Error: fmt.Sprintf("shard %d was added during the upgrade; repeat the command", s.ID)}
		}
	}
	return all
}

// postponeUpgrade returns the answer to an upgrade if no shard may switch yet. A leader checks only its own
// shard, but the first shard that switches ends the rollback of the whole cluster.
func (s *Status) postponeUpgrade() (a answer, postponed bool) {
	if len(s.Shards) < 2 {
		return a, false
	}
	for _, n := range s.Nodes {
		if n.Role == Unreachable {
			a.Error = fmt.Sprintf("shard %d: the node at %s is unreachable, so its version is unknown; start or remove it first", *n.Shard, n.Address)
			return a, true
		}
	}
	differs := func(n NodeStatus) bool { return n.MaxVersion != s.Nodes[0].MaxVersion }
	return answer{From: s.Version, To: s.Version}, slices.ContainsFunc(s.Nodes, differs)
}

// leaseFormatAdvice says why --lease-reads has no effect yet.
func leaseFormatAdvice(version int) string {
	return fmt.Sprintf("--lease-reads has no effect in format %d: once all nodes run this release, run 'weensydb cluster upgrade'", version)
}

// compareLeaseFormat warns if a node has lease reads enabled, but the format does not allow them.
func (s *Status) compareLeaseFormat() {
	enabled := slices.ContainsFunc(s.Nodes, func(n NodeStatus) bool { return n.LeaseEnabled })
	if enabled && group.Predates(s.Version, group.LeaseReads) {
		s.note("%s", leaseFormatAdvice(s.Version))
	}
}

// logLeaseFormat logs that warning for this node, once. Only checkHealth calls it.
func (n *Node) logLeaseFormat(version int) {
	if n.config.LeaseClock == nil || !group.Predates(version, group.LeaseReads) || n.health.loggedLeaseFormat {
		return
	}
	n.health.loggedLeaseFormat = true
	n.logger.Warn(leaseFormatAdvice(version))
}
