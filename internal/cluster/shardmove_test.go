package cluster_test

import (
	"slices"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// moveAll restarts the stopped members of a shard at new addresses. Each joins through one of the seeds, in turn.
func moveAll(f *fleet, members []*clustertest.Member, seeds ...*clustertest.Member) {
	for i, m := range members {
		m.MoveTo(f.Net.NewHost())
		m.Join, m.Bootstrap = []string{seeds[i%len(seeds)].Peer}, 3
	}
	f.start(members...)
}

func stopAll(members []*clustertest.Member) {
	for _, m := range members {
		m.Stop()
	}
}

func TestMovedShardMeetsThroughAnyNode(t *testing.T) {
	testutil.SoakOnly(t)
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(3, 3)
		f, shards := &fleet{Cluster: c, t: t}, slices.Collect(slices.Chunk(slices.Clone(c.Members), 3))
		keys := []string{c.KeyOn(0, "k"), c.KeyOn(1, "k"), c.KeyOn(2, "k")}
		for _, key := range keys {
			set(t, dialMember(t, c.Leader()), key, "v")
		}
		wantServed := func(moved int) {
			t.Helper()
			var addresses []string
			for _, m := range shards[moved] {
				addresses = append(addresses, m.Peer)
			}
			testutil.Eventually(t, "the catalog has the new addresses", func() bool {
				return slices.Equal(c.Leader().Catalog().Find(moved).Addresses, addresses)
			})
			c.AwaitBalance()
			for _, members := range shards {
				wantValue(t, dialMember(t, members[0]), keys[moved], "v")
			}
		}

		step(t, "through one node of shard 0", func() {
			stopAll(shards[1])
			moveAll(f, shards[1], shards[0][0])
			wantServed(1)
		})
		step(t, "shard 0, through different nodes and shards", func() {
			stopAll(shards[0])
			moveAll(f, shards[0], shards[1][0], shards[1][1], shards[2][0])
			wantServed(0)
		})
		step(t, "a copy finds its original, which has moved too", func() {
			stopAll(shards[2])
			original, duplicate := shards[2][0], c.Add()
			duplicate.CopyDisk(original)
			duplicate.Shard, duplicate.Join, duplicate.Bootstrap = 2, []string{shards[0][0].Peer}, 3
			moveAll(f, shards[2][:1], shards[0][0])
			wantRefusal(t, duplicate.TryStart(c.Key), "is already running at "+original.Peer)
			moveAll(f, shards[2][1:], shards[0][1], shards[1][2])
			wantServed(2)
		})
	})
}

// All pods of the Helm chart get new names at once if their namespace changes, and know only those of shard 0.
func TestAllShardsMoveAtOnce(t *testing.T) {
	testutil.SoakOnly(t)
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		const shards = 4 // their nodes exceed the referrals of one answer
		c.StartSharded(shards, 3)
		f, members := &fleet{Cluster: c, t: t}, slices.Clone(c.Members)
		var keys []string
		for id := range shards {
			keys = append(keys, c.KeyOn(id, "k"))
			set(t, dialMember(t, c.Leader()), keys[id], "v")
		}

		stopAll(members)
		for _, m := range members {
			m.MoveTo(f.Net.NewHost())
		}
		seeds := []string{members[0].Peer, members[1].Peer, members[2].Peer}
		for _, m := range members {
			m.Join, m.Bootstrap = seeds, 3
		}
		f.start(members[3:]...) // while none of their seeds answers
		f.start(members[:3]...)
		c.AwaitBalance()
		for _, m := range members {
			for _, key := range keys {
				wantValue(t, dialMember(t, m), key, "v")
			}
		}

		duplicate := c.Add()
		stopAll(members[3:4])
		duplicate.CopyDisk(members[3])
		f.start(members[3])
		duplicate.Shard, duplicate.Join, duplicate.Bootstrap = 1, seeds, 3
		wantRefusal(t, duplicate.TryStart(c.Key), "is already running at "+members[3].Peer)
	})
}
