package cluster

import (
	"weensydb/internal/cluster/gateway"
	"weensydb/internal/storage/quota"
)

// A memberBackend is the Backend of a node's Server: the gateway, with the reports that need no leader. In the restoring
// state, it passes all calls to a Router that never has a leader, so that every front end reports an outage.
type memberBackend struct {
	*gateway.Gateway
	node *Node
}

// Quotas implements backend.QuotaReporter.
func (b *memberBackend) Quotas() []quota.Usage { return b.node.quotaUsage() }

// Member implements backend.MemberReporter.
func (b *memberBackend) Member() (id uint64, nodes int) {
	n := b.node
	nodes = len(n.view.members().Members)
	if catalog := n.gateway.Catalog(); catalog != nil {
		for _, s := range catalog.Shards {
			if s.ID != n.identity.Shard {
				nodes += len(s.Addresses)
			}
		}
	}
	return n.identity.Node, nodes
}
