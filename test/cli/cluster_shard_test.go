//go:build integration

package cli

import (
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
)

// wantShardCommand runs a subcommand of "cluster shard" through m, and returns its standard output.
func wantShardCommand(t *testing.T, c *clustertest.Cluster, m *clustertest.Member, code int, text string, args ...string) string {
	t.Helper()
	args = append([]string{"cluster", "shard"}, args...)
	o := clitest.Invoke(t, "", append(args, "--cluster", m.Peer, "--cluster-key", c.KeyFile)...)
	if o.Code != code || !strings.Contains(o.Stdout+o.Stderr, text) {
		t.Fatalf("%q: %+v, want exit code %d and %q", args, o, code, text)
	}
	return o.Stdout
}

func TestAbandonFirstShard(t *testing.T) {
	t.Parallel()
	c := clustertest.StartSharded(t, 2, 1, func(c *weensydb.Config) { c.MaxItemSize, c.Evict = 2<<20, weensydb.EvictExpiring })
	first, second, key := c.Members[0], c.Members[1], c.KeyOn(1, "k")
	clitest.Succeed(t, "", "set", key, "v", "--server", second.Config.Memcache[0])
	wantShardCommand(t, c, second, exit.CodeRefused, "not being removed", "remove", "1", "--cancel")
	wantShardCommand(t, c, second, exit.CodeRefused, "shard 1 is available", "abandon", "1", "--force")
	wantShardCommand(t, c, second, exit.CodeRefused, "no shard 2", "abandon", "2", "--force")
	wantShardCommand(t, c, second, exit.CodeUsage, "only to shard 0", "abandon", "1", "--dir", "d")
	wantShardCommand(t, c, second, exit.CodeUsage, "needs a replacement", "abandon", "0")

	clitest.Succeed(t, "set "+key+" new\n", "txn", "--prepare", "x", "--server", first.Config.Memcache[0])
	first.Stop()
	abandon := []string{"abandon", "0", "--advertise", first.Peer, "--memory", "64MiB", "--dir"}
	wantShardCommand(t, c, second, exit.CodeRefused, "keep it with 'weensydb cluster recover'", append(abandon, first.Config.Dir, "--force")...)
	first.Config.Dir = t.TempDir()
	wantShardCommand(t, c, second, exit.CodeRefused, "would lose all items in ", append(abandon, first.Config.Dir)...)
	doubt := ", shard 1: " + key + "\nA transaction in doubt is aborted, even if it was acknowledged"
	wantShardCommand(t, c, second, exit.CodeRefused, doubt, append(abandon, first.Config.Dir)...)
	wantShardCommand(t, c, second, exit.CodeRefused, "stop it first", append(abandon, first.Config.Dir, "--force", "--advertise", second.Peer)...)
	elsewhere := append(abandon, t.TempDir(), "--force", "--advertise", testutil.ReserveAddr(t))
	wantShardCommand(t, c, second, exit.CodeOK, "their --join must include it", elsewhere...)
	report := wantShardCommand(t, c, second, exit.CodeOK, "and all locks", append(abandon, first.Config.Dir, "--force")...)
	if strings.Contains(report, "--join") {
		t.Errorf("at its old address, the node needs no change: %s", report)
	}
	first.Start()
	if policy := c.AwaitBalance().Eviction; policy.String() != "expiring" {
		t.Errorf("the new shard 0 has the eviction policy %v", policy)
	}
	testutil.Talk(t, testutil.Dial(t, first.Config.Memcache[0]), "mg "+key+" v\r\n", "VA 1\r\nv\r\n")
}

func TestCancelRemovalAndAbandon(t *testing.T) {
	t.Parallel()
	c := clustertest.StartSharded(t, 2, 1, nil)
	first := c.Members[0]
	// A prepared transaction keeps its slot from moving, so the removal cannot end.
	clitest.Succeed(t, "set "+c.KeyOn(1, "k")+" v\n", "txn", "--prepare", "t", "--server", first.Config.Memcache[0])
	testutil.Must(t, first.Admin().RemoveShard(t.Context(), 1))
	wantShardCommand(t, c, first, exit.CodeOK, "canceled the removal of shard 1", "remove", "1", "--cancel")
	c.Members[1].Stop()
	wantShardCommand(t, c, first, exit.CodeOK, "gave up shard 1, and lost all items in ", "abandon", "1", "--force")
	if shards := c.AwaitBalance().Shards; len(shards) != 1 {
		t.Errorf("the shards are %+v", shards)
	}
}
