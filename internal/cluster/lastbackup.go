package cluster

import (
	"context"
	"fmt"

	"weensydb/internal/backend"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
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
	return adm.changeForClient(ctx, admin.RecordBackup.NewCall(admin.RecordBackupRequest{Time: verified}))
}
