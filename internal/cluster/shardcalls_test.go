package cluster

import (
	"fmt"
	"testing"

	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/shard"
)

func TestRecoveredShardNeedsAValidNumber(t *testing.T) {
	adm := administrator{Node: new(Node)}
	for _, id := range []int{-1, shard.MaxShards} {
		update := shard.Command{Kind: shard.Update, Shard: shard.Shard{ID: id}, Replaces: 1}
		err := adm.checkCommand(t.Context(), admin.CommandRequest{Command: update})
		if fmt.Sprint(err) != CheckShard(id).Error() {
			t.Errorf("shard %d gets %v", id, err)
		}
	}
}
