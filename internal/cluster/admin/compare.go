package admin

import (
	"fmt"
	"slices"

	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/health"
	"weensydb/store"
)

const leaderUnconfirmed = "the leader did not answer the status query in time; it may be overloaded, or may just have failed"

const oneVoter = "there is only one voter, so the %s does not survive its loss; learners are promoted in pairs"

// Compare fills in what follows from the nodes' own reports.
func (s *Status) Compare() {
	unit, lost := "cluster", "nothing is served"
	if slices.ContainsFunc(s.Nodes, func(n NodeStatus) bool { return n.Shard != nil }) {
		unit, lost = "shard", "the shard is unavailable"
	} else {
		s.compareProtection() // with shards, surveyShards compares all nodes
		s.compareLeaseFormat()
		s.compareEviction()
		s.compareQuotas()
	}
	var leader *NodeStatus
	var largest int64 // memory limit
	for i := range s.Nodes {
		largest = max(largest, s.Nodes[i].Memory)
		if n := &s.Nodes[i]; n.Role == Leader && (leader == nil || n.Term > leader.Term) {
			leader = n
		}
	}
	switch {
	case leader != nil:
		s.Leader = leader.ID
		if leader.Error == ReasonLeaderLoading {
			s.Warn("%s, so %s", ReasonLeaderLoading, lost)
		}
	case s.mayHaveSlowLeader():
		s.MarkUnconfirmed()
	default:
		s.Warn("there is no leader, so %s", lost)
	}
	voters := 0
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.Voter {
			voters++
		}
		if n.Memory != 0 && n.Memory < largest {
			s.note("node %d has a memory limit of only %d MiB; the smallest limit applies to the whole %s, also while its node is down", n.ID, n.Memory>>20, unit)
		}
		if n.DiskFull {
			s.Warn("the disk of node %d is full", n.ID)
		}
		if n.Slow != "" {
			s.Warn("node %d %s", n.ID, health.Slowness(string(n.Slow)))
		}
		if n.Role != Unreachable && leader != nil && n != leader {
			s.compareWith(leader, n)
		}
	}
	if voters == 1 {
		s.Warn(oneVoter, unit)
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

// MarkUnconfirmed sets Unconfirmed, with its warning.
func (s *Status) MarkUnconfirmed() {
	s.Unconfirmed = true
	s.note(leaderUnconfirmed)
}

func (s *Status) compareWith(leader, n *NodeStatus) {
	if n.Role == Leader { // it has not heard of the new term yet
		n.Role, n.Ready, n.Error = Follower, false, "deposed"
	}
	n.Lag = max(leader.Commit, n.Applied) - n.Applied
	if max(n.SkewMillis, -n.SkewMillis) > health.MaxSkew.Milliseconds() {
		s.Warn("the clock of node %d differs from the leader's by %d ms; expiry follows the leader's clock", n.ID, n.SkewMillis)
	}
	if usersDiffer(n, leader) {
		s.note("node %d has other users than the leader; give all nodes the same auth file", n.ID)
	}
}

// usersDiffer leaves a node without users to compareProtection.
func usersDiffer(a, b *NodeStatus) bool { return a.Users != b.Users && a.Users != "" && b.Users != "" }

// Protection returns how the node checks its clients.
func (n *NodeStatus) Protection() health.Protection {
	return health.Protection{Users: n.Users != "", ClientCA: n.ClientCA}
}

// compareProtection warns of each node that checks its clients less than another.
func (s *Status) compareProtection() {
	var required health.Protection
	for i := range s.Nodes {
		required = required.With(s.Nodes[i].Protection())
	}
	for _, n := range s.Nodes {
		own := n.Protection()
		own.ClientCA = own.ClientCA || n.Load == nil // version 0.3.0 reports neither
		if flag := own.Lacks(required); flag != "" && n.Role != Unreachable {
			s.Warn("%s runs without %s, unlike other nodes, so it can serve data to anyone", n.Address, flag)
		}
	}
}

// note adds a warning that is also one of the Notes.
func (s *Status) note(format string, args ...any) {
	s.Warn(format, args...)
	s.Notes = append(s.Notes, s.Warnings[len(s.Warnings)-1])
}

// Warn adds a warning.
func (s *Status) Warn(format string, args ...any) {
	s.Warnings = append(s.Warnings, fmt.Sprintf(format, args...))
}

// MergeShards returns the status of a cluster, given that of each shard's group. moved says that slots have moved
// during the survey.
func MergeShards(c *shard.Catalog, groups map[int]Status, moved bool) Status {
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
		b.Moving = b.Moving || moved // the coordinator may have answered before that move began
		*status.Moving = *status.Moving || b.Moving
		recovering := !status.Shards[0].Available
		explained := slices.ContainsFunc(status.Shards, holdsUpMoves) || slices.Contains(status.Notes, b.Problem)
		if b.Problem != "" && recovering {
			status.note("%s", b.Problem)
		} else if b.Problem != "" && !explained {
			status.Warn("slots cannot move: %s", b.Problem)
		}
	}
	return status
}

// holdsUpMoves reports whether moves wait for a shard, which is normal or has a warning of its own.
func holdsUpMoves(s ShardStatus) bool { return s.State == shard.Joining.String() || !s.Available }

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
			s.Warn("shard %d: %s", listed.ID, warning)
		}
	}
	if g.Version != 0 && (s.Version == 0 || g.Version < s.Version) {
		s.Version = g.Version
	}
	s.Shards, *s.Moving = append(s.Shards, added), *s.Moving || listed.State != shard.Active || slots == 0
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
	ignored := func(n NodeStatus) bool { return FlagIsIgnored(n.EvictFlag, s.Eviction) }
	if i := slices.IndexFunc(s.Nodes, ignored); i >= 0 {
		s.note("%s: %s", s.Nodes[i].Address, EvictFlagAdvice(*s.Nodes[i].EvictFlag, s.Eviction))
	}
}

// FlagIsIgnored reports whether a node asks for another policy than its cluster has.
func FlagIsIgnored(flag *store.Eviction, logged store.Eviction) bool {
	return flag != nil && *flag != logged
}

// EvictFlagAdvice says why --evict has no effect.
func EvictFlagAdvice(flag, logged store.Eviction) string {
	return fmt.Sprintf("--evict %s has no effect, because the cluster's policy is %s; change the flag, or run 'weensydb cluster evict %[1]s'", flag, logged)
}

// compareMemoryLimit warns of shards whose limits differ.
func (s *Status) compareMemoryLimit() {
	for _, other := range s.Shards {
		if other.Available && s.Shards[0].Available && other.MemoryLimit != s.MemoryLimit {
			s.note("shard %d has another cache_memlimit than shard 0; repeat cache_memlimit, or finish changing --memory", other.ID)
		}
	}
}

// compareQuotas warns of each node whose quotas are not the most common ones.
func (s *Status) compareQuotas() {
	nodes := slices.DeleteFunc(slices.Clone(s.Nodes), func(n NodeStatus) bool { return n.Role == Unreachable })
	var usual NodeStatus
	counts := map[string]int{}
	for _, n := range nodes {
		if n.Quotas != "" {
			counts[n.Quotas]++
		}
		if counts[n.Quotas] > counts[usual.Quotas] {
			usual = n
		}
	}
	for _, n := range nodes {
		switch n.Quotas {
		case usual.Quotas:
		case "":
			s.note("%s has no quotas, unlike %s, and enforces none as a leader; "+
				"give all nodes the same --quota-file, which needs version 0.5.0", n.Address, usual.Address)
		default:
			s.note("the quotas of %s differ from those of %s; give all nodes the same --quota-file", n.Address, usual.Address)
		}
	}
}

// LeaseFormatAdvice says why --lease-reads has no effect yet.
func LeaseFormatAdvice(version int) string {
	return fmt.Sprintf("--lease-reads has no effect in format %d: once all nodes run this release, run 'weensydb cluster upgrade'", version)
}

// compareLeaseFormat warns if a node has lease reads enabled, but the format does not allow them.
func (s *Status) compareLeaseFormat() {
	enabled := slices.ContainsFunc(s.Nodes, func(n NodeStatus) bool { return n.LeaseEnabled })
	if enabled && group.Predates(s.Version, group.LeaseReads) {
		s.note("%s", LeaseFormatAdvice(s.Version))
	}
}

// compareFormats warns of shards that have missed an upgrade.
func (s *Status) compareFormats() {
	newest := s.NewestVersion()
	for _, other := range s.Shards {
		if other.Version != 0 && other.Version < newest {
			s.note("%v", shard.OutdatedError(other.ID, other.Version, newest))
		}
	}
}
