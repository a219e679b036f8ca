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
func (adm *administrator) recordBackup(ctx context.Context) error {
	if err := adm.commitLastBackup(ctx, adm.config.Engine.Now().UnixMilli()); err != nil {
		return fmt.Errorf("%w: %v", backend.ErrNotRecorded, err)
	}
	return nil
}

func (adm *administrator) commitLastBackup(ctx context.Context, verified int64) error {
	version := adm.view.members().Version
	if group.Predates(version, group.LastBackup) {
		return replica.LastBackupFormatError(version) // the leader may not know the request
	}
	request := &replica.Request{Kind: replica.RecordBackup, Time: verified}
	return adm.changeForClient(ctx, request, func(ctx context.Context, _ *shard.Catalog, q peerCall) answer {
		return adm.forwardTo(ctx, 0, q)
	})
}
