package clustertest

import (
	"context"

	"weensydb/internal/cluster/admin"
)

// Upload returns when the blocks of a restore are stored, in any order.
func Upload(ctx context.Context, client admin.Client, begun admin.Begun, blocks ...[]byte) error {
	upload := client.NewUpload(begun)
	defer upload.Close()
	for _, block := range blocks {
		if err := upload.Send(ctx, block); err != nil {
			return err
		}
	}
	return upload.Wait(ctx)
}
