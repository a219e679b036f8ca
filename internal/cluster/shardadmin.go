package cluster

import (
	"context"
	"errors"

	"weensydb/internal/cluster/shard"
)

// KeepShard cancels the removal of a shard. Slots then move back to it.
func (a Admin) KeepShard(ctx context.Context, id int) error {
	return a.recentCommand(ctx, shard.Keep, id)
}

// AbandonShard deletes a shard that is lost for good, with its items. For shard 0, see storage.Replace.
func (a Admin) AbandonShard(ctx context.Context, id int) error {
	return a.recentCommand(ctx, shard.Abandon, id)
}

// recentCommand runs a command that version 0.3.0 lacks.
func (a Admin) recentCommand(ctx context.Context, kind shard.CommandKind, id int) error {
	_, err := a.atLeader(ctx, &peerCall{Command: &shard.Command{Kind: kind, Shard: shard.Shard{ID: id}}})
	if shard.IsUnknownCommand(err) {
		return errors.New("the leader of shard 0 runs a version without this command; upgrade the nodes of shard 0 first")
	}
	return err
}

// MaxItemSize returns the limit of the cluster, in bytes.
func (a Admin) MaxItemSize(ctx context.Context) (int64, error) {
	id, err := a.dialer().Identify(ctx, a.Addr)
	return id.MaxItemSize, err
}

// Catalog returns the newest catalog that the node has seen.
func (a Admin) Catalog(ctx context.Context) (*shard.Catalog, error) {
	answer, err := exchange(ctx, a.dialer(), a.Addr, 0, &peerCall{Forwarded: true, Locate: true})
	if err != nil {
		return nil, err
	}
	if c := answer.catalog(); c != nil && c.Version > 0 {
		return c, nil
	}
	return nil, shard.ErrDisabled
}
