package cluster

import (
	"context"
	"fmt"
	"slices"

	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/cluster/transport"
)

// checkRelease refuses a node that enters as a shard, if its program lacks the format. Its request does not state that.
func (adm *administrator) checkRelease(ctx context.Context, address string) error {
	r, version := adm.config.ask(ctx, address), adm.view.members().Version
	if r.Refusal != nil && r.Refusal.Cause == transport.WrongVersion {
		return r.Refusal
	}
	if r.Failure != "" {
		return fmt.Errorf("the leader cannot ask %s for its format version: %s; %w", address, r.Failure, errTemporary)
	}
	catalog := adm.gateway.Catalog()
	if catalog != nil && version <= r.MaxVersion && r.MaxVersion < group.MaxVersion {
		// Shard 0 may have missed an upgrade.
		formats := chans.InParallel(catalog.Shards, func(s shard.Shard) int {
			return adm.surveyor.formatOf(ctx, s)
		})
		version = slices.Max(append(formats, version))
	}
	if r.MaxVersion < version {
		return fmt.Errorf("the cluster uses format version %d, but the node at %s supports only up to %d; "+
			"start it with the release that the cluster runs", version, address, r.MaxVersion)
	}
	return nil
}

// checkRecovered is checkRelease for a recovered group, in which some nodes may be down.
func (adm *administrator) checkRecovered(ctx context.Context, s shard.Shard) error {
	leader := adm.surveyor.leaderOfGroup(ctx, s)
	if leader == nil {
		return fmt.Errorf("the coordinator cannot reach the recovered shard %d; %w", s.ID, errTemporary)
	}
	return adm.checkRelease(ctx, leader.Address)
}
