package cluster_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clustertest"
)

func wantUnlisted(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, shard.ErrUnlisted) || !errors.Is(err, cluster.ErrRemoved) {
		t.Errorf("the node has stopped with %v", err)
	}
}

func TestEnablingShardsAndMistakes(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		ctx := t.Context()
		first, second, other := c.Add(), c.Add(), c.Add()
		first.Init()
		first.Start()
		db := dialMember(t, first)
		set(t, db, "k", "v")
		second.Shard = 1
		wantRefusal(t, second.TryStart(c.Key), "run 'weensydb cluster shard enable' first")
		text, _ := json.Marshal(first.Survey(ctx))
		for _, field := range []string{`"shard`, `"moving"`, `"balance"`, `"bytes"`} {
			if strings.Contains(string(text), field) {
				t.Errorf("without shards, the status has %s: %s", field, text)
			}
		}
		c.EnableShards()
		c.EnableShards()
		second.Start()
		c.AwaitBalance()

		other.Shard = shard.MaxShards
		wantRefusal(t, other.TryStart(c.Key), "from 0 to 63")
		other.Shard, other.Config.MaxItemSize = 2, 2<<20
		wantRefusal(t, other.TryStart(c.Key), "--max-item-size")
		other.Config.MaxItemSize = 0
		var err error
		other.Config.Security, err = weensydb.LoadSecurity(weensydb.SecurityFiles{AuthFile: authtest.File(t, "user secret read")})
		check(t, err)
		wantRefusal(t, other.TryStart(c.Key), "--auth-file")

		second.Stop()
		copied := copyBeside(c, second)
		second.Start()
		copied.Shard = 2
		wantRefusal(t, copied.TryStart(c.Key), "belongs to shard 1, not to shard 2")
		copied.Shard = 1
		wantRefusal(t, copied.TryStart(c.Key), "it was copied or moved")
		copied.Bootstrap = 3
		wantRefusal(t, copied.TryStart(c.Key), "a copy of its data directory cannot be used")
		if status := c.AwaitBalance(); len(status.Shards) != 2 || len(status.Nodes) != 2 {
			t.Errorf("the mistakes have left %+v", status)
		}
		wantValue(t, db, "k", "v")

		// Without its original, the copy is a node that has moved.
		second.Stop()
		copied.Start()
		set(t, db, c.KeyOn(1, "k"), "v")
	})
}

func TestUnavailableShard(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(3, 1)
		keys, lost, node := keyPerShard(c, "k"), c.Members[0], c.Members[1]
		wantReplies(t, node, keys, "set $0 0 0 1\n0\nset $1 0 0 1\n1\nset $2 0 0 1\n2\n", "STORED\nSTORED\nSTORED\n")
		lost.Stop()
		node.Stop()
		node.Start() // from its own catalog

		const refused = "SERVER_ERROR shard unavailable\n"
		wantReplies(t, node, keys, "nowait\nincr $2 1\nincr $0 1\nincr $1 1\n"+strings.Repeat("exch $1 $2\n", 20)+"incr $2 1\n",
			"OK\n3\n"+refused+"2\n"+strings.Repeat(refused, 20)+"4\n")
		if s := node.Survey(t.Context()); node.NotReady() != "" || s.Shards[0].Available || !s.Shards[1].Available || !strings.HasPrefix(s.Warnings[0], "shard 0: no node answers") {
			t.Errorf("the status is %+v", s)
		}
		lost.Start()
		c.AwaitBalance()
		wantReplies(t, node, keys, "incr $0 1\n", "1\n")
	})
}

func TestFullClusterGrowsAndShrinks(t *testing.T) {
	testutil.SoakOnly(t)
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Adjust = func(c *weensydb.Config) { c.Memory = 16 << 20 }
		c.StartSharded(1, 1)
		ctx := t.Context()
		admin, value := c.Members[0].Admin(), strings.Repeat("v", 8000)
		// each sends a request for each key in a range, and counts the replies that have a text.
		each := func(from, to int, request, text string) int {
			var script strings.Builder
			for key := from; key < to; key++ {
				fmt.Fprintf(&script, request, key)
			}
			return strings.Count(pipe(t, c.Members[0].Config.Memcache[0], script.String()), text)
		}
		const tried, more, kept = 1600, 3200, 100
		write := "set %d 0 0 8000\n" + value + "\n"
		count := each(0, tried, write, "STORED")
		if count == tried {
			t.Fatal("the cluster is not full")
		}
		added := c.AddShard(1, 1)[0]
		c.AddShard(2, 1)
		for _, s := range c.AwaitBalance().Shards {
			if share := float64(s.Items) / float64(count); share < 0.28 || share > 0.39 {
				t.Errorf("shard %d has %d of %d items", s.ID, s.Items, count)
			}
		}
		grown := count + each(tried, tried+more, write, "STORED")
		if 10*grown < 27*count {
			t.Errorf("one shard holds %d items, and three hold only %d", count, grown)
		}
		if got := each(0, tried+more, "get %d\n", value); got != grown {
			t.Errorf("%d of %d items are there", got, grown)
		}
		wantError(t, admin.RemoveShard(ctx, 1), "cannot hold the data")
		wantError(t, admin.RemoveShard(ctx, 0), "cannot be removed")

		each(kept, tried+more, "delete %d\n", "DELETED")
		down := c.AddShard(1, 1)[0]
		c.AwaitVoters(3)
		down.Stop()
		check(t, admin.RemoveShard(ctx, 1))
		wantUnlisted(t, awaitFailure(t, added))
		wantUnlisted(t, startAndFail(t, down, c.Key))
		if got := each(0, tried+more, "get %d\n", value); got != kept {
			t.Errorf("%d of %d items are left", got, kept)
		}
	})
}

func TestRecoveryOfShards(t *testing.T) {
	t.Parallel()
	for _, recovered := range testutil.Pick([][]int{{0, 1}}, [][]int{{1}, {0}, {0, 1}}) {
		t.Run(fmt.Sprint(recovered), func(t *testing.T) {
			simulate(t, func(t *testing.T, c *clustertest.Cluster) {
				c.StartSharded(2, 1)
				keys, identity := keyPerShard(c, "k"), c.AwaitBalance().Cluster
				wantReplies(t, c.Members[0], keys, "set $0 0 0 1\n0\nset $1 0 0 1\n1\n", "STORED\nSTORED\n")
				old := c.Add()
				old.Shard, old.Bootstrap = recovered[0], 3
				for _, id := range recovered {
					m := c.Members[id]
					m.Stop()
					if id == old.Shard {
						old.CopyDisk(m)
					}
					if r, err := storage.Recover(m.StorageOptions(), ""); err != nil || !r.Sharded || r.Identity.Shard != id {
						t.Fatalf("recovered %+v: %v", r, err)
					}
				}
				for _, id := range recovered {
					c.Members[id].Start()
				}
				if status := c.AwaitBalance(); status.Cluster != identity {
					t.Errorf("the database %s has become %s", identity, status.Cluster)
				}
				old.Join = []string{c.Members[1-old.Shard].Peer}
				wantUnlisted(t, startAndFail(t, old, c.Key))
				wantReplies(t, c.Members[1], keys, "begin\nincr $0 1\nincr $1 1\ncommit\n", "OK\nQUEUED\nQUEUED\n1\n2\nCOMMITTED\n")
			})
		})
	}
}

func TestShardChannelChecksItsPeer(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(1, 1)
		listed := c.Leader().Catalog().Find(0)
		dial := func(key *transport.Key, maxItemSize int64, cluster uint64) error {
			conn, err := transport.Dialer{Key: key}.DialShard(t.Context(), group.Identity{Shard: 1, MaxItemSize: maxItemSize}, listed.Addresses[0], cluster)
			if err == nil {
				conn.Close()
			}
			return err
		}
		check(t, dial(c.Key, 1<<20, listed.Group))
		wantRefusal(t, dial(c.NewCluster(t).Key, 1<<20, listed.Group), "wrong cluster key")
		wantRefusal(t, dial(c.Key, 5, listed.Group), "5 bytes on shard 1")
		wantRefusal(t, dial(c.Key, 1<<20, listed.Group+1), "belongs to cluster")
		wantRefusal(t, dial(c.Key, 1<<20, 0), "belongs to cluster")
	})
}
