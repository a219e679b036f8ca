package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/shard"
	"weensydb/store"
)

// The eviction policy is a part of each group's membership. A node's flag only sets that of a cluster
// which it founds, and a new shard takes that of shard 0.

// ErrPolicyUnsettled marks a change that has failed after it may have been logged, in some shards or in all.
var ErrPolicyUnsettled = errors.New("the policy may still change: repeat the command, or check 'weensydb cluster status'")

// SetEviction commits an eviction policy in every shard. It is safe to repeat.
func (a Admin) SetEviction(ctx context.Context, policy store.Eviction) error {
	status, err := a.Status(ctx)
	if err != nil {
		return err
	}
	if policy != store.EvictNone && group.Predates(status.Version, group.Eviction) {
		return replica.EvictionFormatError(status.Version) // so that no shard changes before all can
	}
	_, err = a.atLeader(ctx, &peerCall{Change: &replica.Request{Kind: replica.Evict, Eviction: policy}})
	switch {
	case err == nil:
		return nil
	case strings.Contains(err.Error(), "unknown request"):
		return errors.New("a leader runs a release without eviction")
	}
	return fmt.Errorf("%w; %w", err, ErrPolicyUnsettled)
}

// changeShards changes a setting, in shard 0 first. A shard that is added afterwards takes it from there, and
// the survey finds those that were added before. The others change even if one is unavailable.
func (adm *administrator) changeShards(ctx context.Context, c *shard.Catalog, q peerCall) answer {
	first := adm.forwardTo(ctx, 0, q)
	startsEviction := q.Change.Eviction != store.EvictNone // all else should reach every shard that is available
	if first.Error != "" && startsEviction {
		return answer{Error: "shard 0: " + first.Error}
	}
	adm.surveyor.surveyShards(ctx, c)
	shards := adm.gateway.Catalog().Shards
	answers := inParallel(shards[1:], func(s shard.Shard) answer { return adm.forwardTo(ctx, s.ID, q) })
	var failures []string
	for i, a := range slices.Concat([]answer{first}, answers) {
		if a.Error != "" {
			failures = append(failures, fmt.Sprintf("shard %d: %s", shards[i].ID, a.Error))
		}
	}
	if len(failures) > 0 {
		return answer{Error: strings.Join(failures, "; ")}
	}
	return answer{}
}

// compareEviction warns of shards whose policies differ, and of a flag that has no effect.
func (s *Status) compareEviction() {
	policyUnknown := s.Version == 0 || len(s.Shards) > 0 && s.Shards[0].Version == 0
	if policyUnknown {
		return
	}
	for _, other := range s.Shards {
		if other.Available && other.Eviction != s.Eviction {
			s.note("shard %d has the eviction policy %s, but shard 0 has %s; run 'weensydb cluster evict POLICY'", other.ID, other.Eviction, s.Eviction)
		}
	}
	ignored := func(n NodeStatus) bool { return flagIsIgnored(n.EvictFlag, s.Eviction) }
	if i := slices.IndexFunc(s.Nodes, ignored); i >= 0 {
		s.note("%s: %s", s.Nodes[i].Address, evictFlagAdvice(*s.Nodes[i].EvictFlag, s.Eviction))
	}
}

// evictFlag returns the node's --evict, or nil.
func (n *Node) evictFlag() *store.Eviction {
	if !n.config.Engine.EvictionSet {
		return nil
	}
	return &n.config.Engine.Eviction
}

// flagIsIgnored reports whether a node asks for another policy than its cluster has.
func flagIsIgnored(flag *store.Eviction, logged store.Eviction) bool {
	return flag != nil && *flag != logged
}

func evictFlagAdvice(flag, logged store.Eviction) string {
	return fmt.Sprintf("--evict %s has no effect, because the cluster's policy is %s; change the flag, or run 'weensydb cluster evict %[1]s'", flag, logged)
}

// logEvictFlag logs that warning for this node, once. Only checkHealth calls it.
func (n *Node) logEvictFlag() {
	flag, logged := n.evictFlag(), n.table.eviction()
	if flagIsIgnored(flag, logged) && !n.health.loggedEvictFlag {
		n.health.loggedEvictFlag = true
		n.logger.Warn(evictFlagAdvice(*flag, logged))
	}
}
