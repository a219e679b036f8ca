package cluster_test

import (
	"fmt"
	"testing"

	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// wantFormats waits until the shards write the given formats.
func wantFormats(t *testing.T, m *clustertest.Member, want ...int) {
	t.Helper()
	testutil.Retry(t, func() error {
		status := m.Survey(t.Context())
		var got []int
		for _, s := range status.Shards {
			got = append(got, s.Version)
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			return fmt.Errorf("the shards have the formats %v, want %v", got, want)
		}
		return nil
	})
}

// The cases with a node of an older release are in test/compat.
func TestShardsSwitchTheirFormatTogether(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		old, newest := group.MinVersion, group.MaxVersion
		first := c.Add()
		first.InitFormat(old)
		first.Start()
		c.EnableShards()
		second := c.AddShard(1, 1)[0]
		c.AwaitBalance()
		wantFormats(t, first, old, old)

		upgradeThrough := func(m *clustertest.Member) (from, to int, err error) {
			admin := m.Admin()
			admin.Shard = nil
			return admin.Upgrade(t.Context())
		}
		second.Stop()
		_, _, err := upgradeThrough(first)
		wantError(t, err, "shard 1: the node at "+second.Peer+" is unreachable")
		second.Start()
		wantFormats(t, first, old, old)

		if from, to, err := upgradeThrough(second); err != nil || from != old || to != newest {
			t.Fatalf("upgraded from %d to %d: %v", from, to, err)
		}
		c.AddShard(2, 1)
		c.AwaitBalance()
		wantFormats(t, first, newest, newest, newest)
	})
}

func TestReplacedShardKeepsTheFormat(t *testing.T) {
	for given, want := range map[int]int{0: group.MinVersion, group.MinVersion: group.MinVersion, group.MaxVersion: group.MaxVersion} {
		t.Run(fmt.Sprint(given), func(t *testing.T) {
			simulate(t, func(t *testing.T, c *clustertest.Cluster) {
				c.StartSharded(2, 1)
				first, living := c.Members[0], c.Members[1]
				first.Stop()
				first.ReplaceDisk()
				options := first.StorageOptions()
				options.Version = given
				_, err := storage.Replace(options, first.Peer, living.Catalog())
				check(t, err)
				first.Start()
				if got := first.Membership().Version; got != want {
					t.Errorf("the new shard 0 has format %d, want %d", got, want)
				}
			})
		})
	}
}
