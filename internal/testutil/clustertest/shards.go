package clustertest

import (
	"fmt"
	"testing"

	"weensydb"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/testutil"
)

// StartSharded starts so many shards of so many voters each, with the election timeout Calm, and waits
// until the slots are spread. Members are in order of shard. adjust may be nil.
func StartSharded(t testing.TB, shards, voters int, adjust func(*weensydb.Config)) *Cluster {
	t.Helper()
	return StartCalm(t, voters, adjust).grow(shards, voters)
}

// StartSharded starts so many shards of so many voters each, and waits until the slots are spread. It returns c.
func (c *Cluster) StartSharded(shards, voters int) *Cluster {
	c.t.Helper()
	return c.Start(voters).grow(shards, voters)
}

func (c *Cluster) grow(shards, voters int) *Cluster {
	c.t.Helper()
	c.EnableShards()
	for id := 1; id < shards; id++ {
		c.AddShard(id, voters)
	}
	c.AwaitBalance()
	return c
}

// EnableShards enables shards.
func (c *Cluster) EnableShards() {
	c.t.Helper()
	if err := c.Leader().Admin().EnableShards(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
}

// AddShard starts the Members of a new shard. It does not wait for slots to move.
func (c *Cluster) AddShard(id, voters int) (members []*Member) {
	c.t.Helper()
	for range voters {
		m := c.Add()
		m.Shard = id
		m.Start()
		members = append(members, m)
	}
	return members
}

// RemoveShard removes a shard, and waits until its Members have stopped.
func (c *Cluster) RemoveShard(id int) {
	c.t.Helper()
	if err := c.Leader().Admin().RemoveShard(c.t.Context(), id); err != nil {
		c.t.Fatal(err)
	}
	for _, m := range c.Members {
		if m.Shard == id && m.Node != nil {
			testutil.Eventually(c.t, "the node of a removed shard stops", func() bool { return m.Err() != nil })
			m.Stop()
		}
	}
}

// LeaderOf waits for the Member that leads a shard and is ready.
func (c *Cluster) LeaderOf(shard int) *Member {
	c.t.Helper()
	return c.await(shard, admin.Leader)
}

// FollowerOf waits for a voter of a shard that follows and is ready.
func (c *Cluster) FollowerOf(shard int) *Member {
	c.t.Helper()
	return c.await(shard, admin.Follower)
}

// AwaitBalance waits until every shard owns slots, none moves, and all running Members reach all shards.
func (c *Cluster) AwaitBalance() (status admin.Status) {
	c.t.Helper()
	testutil.Retry(c.t, func() error {
		coordinator := c.Leader()
		if _, progress := coordinator.Shards(); progress == nil || progress.Moving {
			return fmt.Errorf("slots are moving: %+v", progress)
		}
		for _, m := range c.Members {
			if m.Node == nil {
				continue
			}
			if m.Catalog() == nil || m.Catalog().Version != coordinator.Catalog().Version || m.NotReady() != "" {
				return fmt.Errorf("%s is not ready, or lacks the newest catalog", m.Peer)
			}
			shards, _ := m.Shards()
			for _, s := range shards {
				if !s.Available || s.Slots == 0 {
					return fmt.Errorf("%s sees the shard %+v", m.Peer, s)
				}
			}
		}
		if status = coordinator.Survey(c.t.Context()); !status.Balanced() {
			return fmt.Errorf("the shards are %+v, with the warnings %q", status.Shards, status.Warnings)
		}
		return nil
	})
	return status
}

// KeyOn returns a key with a prefix that a shard owns now.
func (c *Cluster) KeyOn(shard int, prefix string) string {
	c.t.Helper()
	catalog := c.Leader().Catalog()
	for i := range 1 << 20 {
		if key := fmt.Sprint(prefix, i); catalog.Owner([]byte(key)) == shard {
			return key
		}
	}
	c.t.Fatalf("shard %d owns no key with the prefix %q", shard, prefix)
	return ""
}
