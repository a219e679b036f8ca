package clustertest

import (
	"context"

	"weensydb/internal/cluster"
)

// Upload returns when the blocks of a restore are stored, in any order.
func Upload(ctx context.Context, admin cluster.Admin, begun cluster.Begun, blocks ...[]byte) error {
	upload := admin.NewUpload(begun)
	defer upload.Close()
	for _, block := range blocks {
		if err := upload.Send(ctx, block); err != nil {
			return err
		}
	}
	return upload.Wait(ctx)
}
