package cluster

import (
	"slices"

	"weensydb/internal/core/quota"
	"weensydb/internal/engine"
)

// quotaUsage returns the usage in the local Table. While there is none, no quota is counted.
func (n *Node) quotaUsage() (usage []quota.Usage) {
	n.table.withEngine(func(e *engine.Engine) { usage = e.Quotas() })
	if len(usage) > 0 {
		return usage
	}
	for _, q := range n.config.Engine.Quotas.Quotas() {
		usage = append(usage, quota.Usage{Quota: q})
	}
	return usage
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
