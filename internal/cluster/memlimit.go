package cluster

import (
	"context"

	"weensydb/internal/backend"
	"weensydb/internal/base/errs"
	"weensydb/internal/cluster/admin"
)

// With group.MemoryLimit, the limit of cache_memlimit is a part of each group's membership.
// Without it, the limit is a query to each leader, and ends with that leader's term.

// setMemoryLimit commits a limit in every shard, for a client.
func (adm *administrator) setMemoryLimit(ctx context.Context, bytes int64) error {
	err := adm.changeForClient(ctx, admin.LimitMemory.NewCall(admin.LimitMemoryRequest{Bytes: bytes}))
	if err == nil {
		return nil
	}
	adm.logger.Warn("cannot change the memory limit", "err", err) // the reply has no room for the reason
	switch {
	case !adm.gateway.Sharded():
		return backend.ErrNoLeader
	case adm.gateway.ReachesAll():
		return errs.Detail(backend.ErrUnavailable, "cannot change the limit of every shard; see the server log")
	}
	return backend.ErrUnavailable
}
