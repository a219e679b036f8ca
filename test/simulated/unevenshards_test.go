//go:build integration

package simulated

import (
	"fmt"
	"testing"

	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/founding"
	"weensydb/internal/testutil"
)

func TestUnevenShards(t *testing.T) {
	t.Parallel()
	createAndRestore(t, 5, 3)
	runFleet(t, "add three to five", []int{5}, func(f *fleet) {
		f.launch(f.Members...)
		f.create()
		added := f.addShard(1, 3)
		f.launch(added[0])
		f.admit(added[0])
		testutil.Retry(f.t, func() error {
			_, progress := f.Leader().Shards()
			if progress == nil || progress.Problem != "shard 1 has 1 of 3 voters" {
				return fmt.Errorf("the coordinator reports %+v", progress)
			}
			return nil
		})
		f.launch(added[1:]...)
		f.admit(added[1:]...)
		f.wantBalanced(f.AwaitBalance(), 5, 3)
		f.wantOneDatabase()
	})
}

func TestOtherShardSizes(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	for _, sizes := range [][]int{{3, 5}, {4, 6}, {5, 5}, {9, 3, 5}} {
		createAndRestore(t, sizes...)
	}
}

// createAndRestore runs "weensydb cluster create" without and with --restore, for shards of these sizes.
func createAndRestore(t *testing.T, sizes ...int) {
	runFleet(t, fmt.Sprint("create ", sizes), sizes, func(f *fleet) {
		f.launch(f.Members...)
		f.wantBalanced(f.create(), sizes...)
	})
	runFleet(t, fmt.Sprint("restore ", sizes), sizes, func(f *fleet) {
		f.launch(f.Members...)
		r := f.newRestoreRun(firstBackup)
		r.begin(f.Members[len(f.Members)-1])
		f.admit(f.Members...)
		r.finish()
		f.wantBalanced(f.AwaitBalance(), sizes...)
		f.wantRestored(firstBackup, nil)
	})
}

// wantBalanced checks that the shards are balanced, and have the voters that these numbers of nodes allow.
func (f *fleet) wantBalanced(status admin.Status, sizes ...int) {
	f.t.Helper()
	if len(status.Shards) != len(sizes) || !status.Balanced() {
		f.t.Fatalf("the shards are %+v", status.Shards)
	}
	for id, nodes := range sizes {
		if got, want := status.Of(id).Voters().All, founding.VotersFor(nodes); got != want {
			f.t.Errorf("shard %d has %d voters, want %d", id, got, want)
		}
	}
}
