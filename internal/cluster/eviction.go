package cluster

import (
	"weensydb/internal/backend/health"
	"weensydb/internal/storage/store"
)

// The eviction policy is a part of each group's membership. A node's flag only sets that of a cluster
// which it founds, and a new shard takes that of shard 0.

// evictFlag returns the node's --evict, or nil.
func (n *Node) evictFlag() *store.Eviction {
	if n.config.Evict == "" {
		return nil
	}
	return &n.config.Eviction
}

// logEvictFlag warns if the node's --evict has no effect, once. Only checkHealth calls it.
func (n *Node) logEvictFlag() {
	advice := health.IgnoredEvictFlag(n.evictFlag(), n.table.eviction())
	if advice != "" && !n.health.loggedEvictFlag {
		n.health.loggedEvictFlag = true
		n.logger.Warn(advice)
	}
}
