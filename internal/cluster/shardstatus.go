package cluster

import "weensydb/internal/cluster/shard"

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
	return shards, nil
}
