package cluster

import (
	"context"

	"weensydb/internal/cluster/shard"
)

// KeepShard cancels the removal of a shard. Slots then move back to it.
func (a Admin) KeepShard(ctx context.Context, id int) error {
	_, err := a.atLeader(ctx, &call{Command: &shard.Command{Kind: shard.Keep, Shard: shard.Shard{ID: id}}})
	return err
}

// AbandonShard deletes a shard that is lost for good, with its items. For shard 0, see storage.Replace.
func (a Admin) AbandonShard(ctx context.Context, id int) error {
	_, err := a.atLeader(ctx, &call{Command: &shard.Command{Kind: shard.Abandon, Shard: shard.Shard{ID: id}}})
	return err
}

// Catalog returns the newest catalog that the node has seen.
func (a Admin) Catalog(ctx context.Context) (*shard.Catalog, error) {
	answer, err := exchange(ctx, a.dialer(), a.Addr, 0, &call{Forwarded: true, Locate: true})
	if err != nil {
		return nil, err
	}
	if c := answer.catalog(); c != nil && c.Version > 0 {
		return c, nil
	}
	return nil, shard.ErrDisabled
}
