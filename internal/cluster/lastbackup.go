package cluster

import (
	"context"
	"fmt"

	"weensydb/internal/backend"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/shard"
)

// recordBackup commits the present time as that of the last verified backup, for a client.
func (n *Node) recordBackup(ctx context.Context) error {
	if err := n.commitLastBackup(ctx, n.config.Engine.Now().UnixMilli()); err != nil {
		return fmt.Errorf("%w: %v", backend.ErrNotRecorded, err)
	}
	return nil
}

func (n *Node) commitLastBackup(ctx context.Context, verified int64) error {
	if version := n.view.members().Version; version != 0 && version < group.LastBackupVersion {
		return replica.LastBackupFormatError(version) // the leader may not know the request
	}
	own := n.protection()
	if err := n.checkProtection(own); err != nil { // the leader may be this node
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 3*n.leaderWait())
	defer cancel()
	q := peerCall{Change: &replica.Request{Kind: replica.RecordBackup, Time: verified}, Wait: n.leaderWait(), ForClient: &own}
	a := n.changeAll(ctx, q, func(ctx context.Context, _ *shard.Catalog, q peerCall) answer { return n.forwardTo(ctx, 0, q) })
	return a.err()
}
