package cluster

import (
	"context"

	"weensydb/internal/backend"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
)

// From group.MemoryLimitVersion on, the limit of cache_memlimit is a part of each group's membership.
// Before it, the limit is a query to each leader, and ends with that leader's term.

// A memoryLimiter has the functions of gateway.Config for that limit.
type memoryLimiter struct{ *Node }

// logged reports whether the node's own group has a format that stores the limit.
func (l memoryLimiter) logged() bool { return l.view.members().Version >= group.MemoryLimitVersion }

// set commits a limit in every shard, for a client.
func (l memoryLimiter) set(ctx context.Context, bytes int64) error {
	ctx, cancel := context.WithTimeout(ctx, 3*l.leaderWait())
	defer cancel()
	own := l.protection()
	err := l.checkProtection(own) // the leader may be this node
	if err == nil {
		request := &replica.Request{Kind: replica.LimitMemory, Memory: bytes}
		a := l.changeAll(ctx, peerCall{Change: request, Wait: l.leaderWait(), ForClient: &own}, l.changeShards)
		err = a.err()
	}
	if err == nil {
		return nil
	}
	l.logger.Warn("cannot change the memory limit", "err", err) // the reply has no room for the reason
	if l.gateway.Sharded() {
		return backend.ErrUnavailable
	}
	return backend.ErrNoLeader
}

// compareMemoryLimit warns of shards whose limits differ.
func (s *Status) compareMemoryLimit() {
	for _, other := range s.Shards {
		if other.Available && s.Shards[0].Available && other.MemoryLimit != s.MemoryLimit {
			s.note("shard %d has another cache_memlimit than shard 0; repeat cache_memlimit, or finish changing --memory", other.ID)
		}
	}
}
