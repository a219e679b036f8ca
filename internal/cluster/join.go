package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/engine"
)

// openStorage opens the directory. If that is empty, it joins or founds a cluster first. It
// returns the replies of Config.Join if the node is the only member of a shard 0.
func (n *Node) openStorage(ctx context.Context) (seeds []admin.Probe, err error) {
	c := &n.config
	c.Hold = engine.NewArchiverHold(c.Config)
	options := storage.Options{
		Dir: c.Dir, FS: c.FS, LogLimit: c.LogLimit, Memory: c.Memory, MaxItemSize: c.MaxItemSize, Logger: n.logger,
		Progress: c.Progress, OnSync: n.syncs.Record, Synced: n.onSynced, RetainLog: c.RetainLog, Hold: c.Hold,
	}
	n.storage, err = storage.Open(options)
	isRestart := err == nil
	if errors.Is(err, storage.ErrEmpty) && len(c.Join) > 0 {
		if n.storage, err = c.enter(ctx, options); c.Waiting != nil {
			c.Waiting("")
		}
	}
	if err != nil {
		return nil, err
	}
	if err = cmp.Or(c.checkShard(n.storage.Identity()), n.storage.RemoveFounding()); err == nil {
		err = n.locate()
	}
	if err == nil && isRestart {
		err = n.keepRecordedMemory()
	}
	alone := len(n.storage.Newest().Membership.Members) == 1 && n.identity.Shard == 0
	if err == nil && alone {
		seeds = c.askSeeds(ctx, n.storage.Identity().Address)
		err = n.checkJoin(seeds)
	}
	if err != nil {
		return nil, errors.Join(err, n.storage.Close())
	}
	return seeds, nil
}

// checkJoin refuses to lead a cluster of one beside the cluster that Join names, as would happen
// after "cluster init" on a replaced disk. Other members ignore Join: the node there may be the stale one.
func (n *Node) checkJoin(replies []admin.Probe) error {
	c, id := &n.config, n.storage.Identity()
	i := slices.IndexFunc(replies, isOfFirstShard)
	if i < 0 || slices.ContainsFunc(replies, func(r admin.Probe) bool { return r.Cluster == id.Cluster }) {
		return nil
	}
	return &transport.Refusal{Cause: transport.WrongCluster, Text: fmt.Sprintf(
		"%s is the only node of cluster %016x, but --join %s belongs to cluster %016x: to keep this node's data, as after 'cluster recover', "+
			"stop the nodes of that cluster or remove --join; to join that cluster, move the directory away",
		c.Dir, id.Cluster, replies[i].Address, replies[i].Cluster)}
}
