package cluster_test

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// wantFormats waits until the shards write the given formats, and returns the warnings.
func wantFormats(t *testing.T, m *clustertest.Member, want ...int) (warnings string) {
	t.Helper()
	testutil.Retry(t, func() error {
		status := m.Survey(t.Context())
		warnings = strings.Join(status.Warnings, "\n")
		var got []int
		for _, s := range status.Shards {
			got = append(got, s.Version)
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			return fmt.Errorf("the shards have the formats %v, want %v", got, want)
		}
		return nil
	})
	return warnings
}

// The cases with a node of an older release are in test/compat.
func TestShardsSwitchTheirFormatTogether(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		const advice = "--lease-reads has no effect in format 4"
		old, newest := int(group.Shards), group.MaxVersion
		c.LeaseReads = true
		first := c.Add()
		options := first.StorageOptions()
		options.Version = old
		_, err := storage.Init(options, first.Peer)
		check(t, err)
		first.Start()
		wantWarning := func(warnings string, times int) {
			t.Helper()
			if strings.Count(warnings, advice) != times {
				t.Errorf("want %q %d times in:\n%s", advice, times, warnings)
			}
		}
		wantWarning(strings.Join(first.Survey(t.Context()).Warnings, "\n"), 1)
		c.EnableShards()
		second := c.AddShard(1, 1)[0]
		c.AwaitBalance()
		wantWarning(wantFormats(t, first, old, old), 1)

		upgradeThrough := func(m *clustertest.Member) (from, to int, err error) {
			admin := m.Admin()
			admin.Shard = nil
			return admin.Upgrade(t.Context())
		}
		second.Stop()
		_, _, err = upgradeThrough(first)
		wantError(t, err, "shard 1: the node at "+second.Peer+" is unreachable")
		second.Start()
		wantFormats(t, first, old, old)

		if from, to, err := upgradeThrough(second); err != nil || from != old || to != newest {
			t.Fatalf("upgraded from %d to %d: %v", from, to, err)
		}
		c.AddShard(2, 1)
		c.AwaitBalance()
		wantWarning(wantFormats(t, first, newest, newest, newest), 0)
	})
}

func TestReplacedShardKeepsTheFormat(t *testing.T) {
	for given, want := range map[int]int{0: int(group.Shards), int(group.Shards): int(group.Shards), group.MaxVersion: group.MaxVersion} {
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
