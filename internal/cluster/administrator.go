package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/storage/store"
)

// An administrator changes the members, shards and settings of a cluster, for a command, a joining node or a
// client. It forwards each request to the leaders concerned, where their administrators run it.
// It also maintains the group's entry in the catalog. It is safe for concurrent use.
type administrator struct {
	*Node
	handlers admin.Handlers
	relist   chan struct{} // holds one token, for keepListed
}

// run takes a call to its admin.Place, and runs it there.
func (adm *administrator) run(ctx context.Context, call admin.Call) (any, error) {
	if call.ForClient != nil {
		if err := adm.checkProtection(*call.ForClient); err != nil {
			return nil, err
		}
	}
	switch {
	case call.Forwarded, call.Place == admin.AtNode:
		return adm.handlers.Run(ctx, call)
	case call.Place == admin.AtOwnLeader:
		return adm.forward(ctx, call)
	case call.Place == admin.AtCoordinator:
		return adm.forwardTo(ctx, 0, call)
	case call.Place == admin.AtEveryLeader && call.Shard == nil:
		return adm.changeAll(ctx, call)
	}
	return adm.changeOne(ctx, call)
}

// changeOne forwards a call to the leader of the shard that it names.
func (adm *administrator) changeOne(ctx context.Context, call admin.Call) (any, error) {
	catalog, named := adm.gateway.Catalog(), call.Shard
	switch {
	case named == nil && catalog == nil, named != nil && *named == adm.identity.Shard:
		return adm.forward(ctx, call)
	case catalog == nil:
		return nil, shard.ErrDisabled
	case named != nil && catalog.Find(*named) == nil:
		return nil, fmt.Errorf("the cluster has no shard %d", *named)
	case named != nil:
		return adm.forwardTo(ctx, *named, call)
	case len(catalog.Shards) == 1 && adm.identity.Shard == 0:
		return adm.forward(ctx, call)
	}
	return nil, errors.New("the cluster has several shards, each with its own leader and node IDs: name one with --shard")
}

// changeAll makes a change that concerns the whole cluster.
func (adm *administrator) changeAll(ctx context.Context, call admin.Call) (any, error) {
	// A node that has just started may not know the shards yet. Most of call.Wait is left for finding leaders.
	adm.retry(ctx, call.Wait/8, adm.config.ElectionTimeout/20, func() bool { return adm.NotReady() != "" })
	catalog := adm.gateway.Catalog()
	switch {
	case catalog == nil:
		return adm.forward(ctx, call)
	case catalog.Version == 0:
		return nil, errors.New("the node does not know the shards yet; try again, or ask another node")
	case call.Place == admin.AtCoordinator:
		return adm.forwardTo(ctx, 0, call)
	case call.Row == admin.Changes[replica.Upgrade].Row:
		return adm.upgradeAll(ctx, catalog, call)
	}
	return nil, adm.changeShards(ctx, catalog, call)
}

// changeShards changes a setting, in shard 0 first. A shard that is added afterwards takes it from there, and
// the survey finds those that were added before. The others change even if one is unavailable.
func (adm *administrator) changeShards(ctx context.Context, c *shard.Catalog, call admin.Call) error {
	changeShard := func(s shard.Shard) error {
		_, err := adm.forwardTo(ctx, s.ID, call)
		return err
	}
	first := changeShard(c.Shards[0])
	change, isChange := call.Request.(*replica.Request)
	startsEviction := isChange && change.Eviction != store.EvictNone // all else should reach every available shard
	if first != nil && startsEviction {
		return fmt.Errorf("shard 0: %v", first)
	}
	adm.surveyor.surveyShards(ctx, c)
	shards := adm.gateway.Catalog().Shards
	var failures []string
	for i, err := range slices.Concat([]error{first}, chans.InParallel(shards[1:], changeShard)) {
		if err != nil {
			failures = append(failures, fmt.Sprintf("shard %d: %v", shards[i].ID, err))
		}
	}
	if len(failures) > 0 {
		return errors.New(strings.Join(failures, "; "))
	}
	return nil
}

// changeForClient is changeAll for a request of one of this node's clients.
func (adm *administrator) changeForClient(ctx context.Context, call admin.Call) error {
	own := adm.config.protection()
	if err := adm.checkProtection(own); err != nil { // the leader may be this node
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 3*adm.config.leaderWait())
	defer cancel()
	call.Wait, call.ForClient = adm.config.leaderWait(), &own
	_, err := adm.changeAll(ctx, call)
	return err
}
