package backend

import "weensydb/internal/storage/quota"

// A QuotaReporter is a Backend that can have quotas.
type QuotaReporter interface {
	// Quotas returns their usage on this node, sorted by prefix. It needs no leader.
	Quotas() []quota.Usage
}

// A MemberReporter is the Backend of a member of a cluster.
type MemberReporter interface {
	// Member returns the ID of this node, and how many nodes its cluster has in all shards. It does not block.
	Member() (id uint64, nodes int)
}
