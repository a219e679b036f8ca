package cluster_test

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/wire"
)

// In these tests every shard has a leader, so no reply may be wire.ErrShard.

const busy = wire.ErrShardBusy + "\n"

// entryPoints returns the leader and a follower of each of two shards.
func entryPoints(c *clustertest.Cluster) []*clustertest.Member {
	return []*clustertest.Member{c.LeaderOf(0), c.FollowerOf(0), c.LeaderOf(1), c.FollowerOf(1)}
}

// setOfSize returns a set of a key to so many bytes.
func setOfSize(key string, size int) string {
	return fmt.Sprintf("set %s 0 0 %d\n%s\n", key, size, strings.Repeat("v", size))
}

func TestFullShareOfPreparedTransactions(t *testing.T) {
	testutil.SoakOnly(t) // see TestFullDiskOfAnotherShard
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		const size, tooMany = 200_000, wire.ErrManyPrepared + "\n"
		c.Adjust = func(c *weensydb.Config) { c.Memory = 16 << 20 }
		c.StartSharded(2, 3)
		keys, first := keyPerShard(c, "k"), c.LeaderOf(0)
		wantReplies(t, first, keys, setOfSize("$0", size)+setOfSize("$1", size), "STORED\nSTORED\n")

		step(t, "one transaction exceeds the share", func() {
			script := "begin\n"
			for i := range 8 {
				script += setOfSize(c.KeyOn(1, fmt.Sprint("large", i, ":")), size)
			}
			wantReplies(t, first, nil, script+"prepare large\n", "OK\n"+strings.Repeat("QUEUED\n", 8)+tooMany)
		})
		for i, reply := 0, "PREPARED"; strings.Contains(reply, "PREPARED"); i++ {
			job := fmt.Sprint("job", i)
			reply = replyOf(first, "begin\n"+setOfSize(c.KeyOn(1, job+":"), size)+"prepare "+job+"\n")
		}
		began := time.Now()
		for _, m := range entryPoints(c) {
			write := "begin\nset $0 0 0 1\nv\n" + setOfSize("$1", size)
			const queued = "OK\nQUEUED\nQUEUED\n"
			wantReplies(t, m, keys, write+"prepare another\n", queued+tooMany)
			wantReplies(t, m, keys, write+"commit\n", queued+"ABORTED 1 "+tooMany)
			wantReplies(t, m, keys, write+"commit_once id\n", queued+"ABORTED 1 "+tooMany)
			wantReplies(t, m, keys, "exch $0 $1\n"+setOfSize("$1", size), tooMany+"STORED\n")
			wantError(t, dialMember(t, m).Exchange(t.Context(), keys[0], keys[1]), "too many")
		}
		if took := time.Since(began); took > 4*time.Second {
			t.Errorf("the refusals took %v of virtual time, although waiting cannot help", took)
		}
		wantReplies(t, first, keys, "abort job0\nexch $0 $1\n", "OK\nEXCHANGED\n")
	})
}

func TestFullDiskOfAnotherShard(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		const noDisk = wire.ErrNoDisk + "\n"
		c.LogLimit = 0 // a small segment cannot hold the writes that are in progress when the disk fills
		c.StartSharded(2, 3)
		keys, db := keyPerShard(c, "k"), dialMember(t, c.Leader())
		wantReplies(t, c.Leader(), keys, "set $0 0 0 1\n0\nset $1 0 0 1\n1\n", "STORED\nSTORED\n")
		bulk := c.KeyOn(1, "bulk")
		testutil.Eventually(t, "shard 1 is full", func() bool {
			takeSpace(c.Members[3:]...) // again, since the log releases segments
			return errors.Is(db.Set(t.Context(), bulk, make([]byte, 200<<10)), client.ErrNoDisk)
		})
		for _, m := range entryPoints(c) {
			wantReplies(t, m, keys, "exch $0 $1\n", noDisk)
			wantReplies(t, m, keys, "flush_all\nflush_all 100\n", noDisk+noDisk)
			wantInReply(t, m, "backup\n", "SERVER_ERROR no snapshot: no space left")
		}
		const ahead = 300 // writes, so that shard 1 must skip positions
		wantReplies(t, c.Leader(), keys, strings.Repeat("set $0 0 0 1\n0\n", ahead), strings.Repeat("STORED\n", ahead))
		wantReplies(t, c.FollowerOf(0), keys, "position\n", noDisk)
	})
}

// startWithLearners starts two shards whose leaders cannot hand over, and returns the leaders and then the learners.
func startWithLearners(t *testing.T, c *clustertest.Cluster) []*clustertest.Member {
	c.StartSharded(2, 1)
	members := slices.Clone(c.Members)
	for shard := range 2 {
		learner := c.Add()
		learner.Shard, learner.Join = shard, []string{members[shard].Peer}
		learner.Start()
		awaitReady(t, learner)
		members = append(members, learner)
	}
	return members
}

func TestSlowParticipantIsBusy(t *testing.T) {
	testutil.SoakOnly(t) // see TestFullDiskOfAnotherShard
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		members := startWithLearners(t, c)
		keys, slow, learners := keyPerShard(c, "k"), members[1], members[2:]
		wantReplies(t, slow, keys, "set $0 0 0 1\n0\nset $1 0 0 1\n1\n", "STORED\nSTORED\n")
		slow.SetExactSyncTime(2 * time.Second) // longer than the coordinator waits while it holds slots
		for _, m := range learners {
			wantReplies(t, m, keys, "flush_all\nmn\n", busy+"MN\n")
			wantReplies(t, m, keys, "backup\n", busy)
		}
		results := make(chan error, 12) // more than can run one after the other before they time out
		for i := range cap(results) {
			db := dbtest.Connect(t, client.Config{Addr: learners[i%2].Config.Memcache[0], Timeout: time.Minute})
			go func() { results <- db.Exchange(t.Context(), keys[0], keys[1]) }()
		}
		refused := 0
		for range cap(results) {
			if err := <-results; errors.Is(err, client.ErrShardBusy) {
				refused++
			} else if err != nil {
				t.Error(err)
			}
		}
		if refused == 0 {
			t.Error("no exchange was refused")
		}
	})
}

// holdAllSlots fills the disk of shard 0 during a flush, so that the coordinator cannot release the slots.
func holdAllSlots(t *testing.T, first, second *clustertest.Member) {
	time.Sleep(time.Second) // in virtual time, so that both shards are idle
	second.SetExactSyncTime(time.Second)
	_, err := io.WriteString(connect(t, first.Config.Memcache[0]), "flush_all\r\n")
	check(t, err)
	time.Sleep(100 * time.Millisecond) // the coordinator now waits for the second shard to hold its slots
	for i, reply := 0, ""; reply != lines(wire.ErrNoDisk+"\n"); i++ {
		takeSpace(first)
		// The preallocated segments can hold more than one mailbox.
		message := fmt.Sprintf("send box%d 200000\n%s\n", i, strings.Repeat("m", 200_000))
		if reply = replyOf(first, message); strings.Contains(reply, "ERROR") && !strings.Contains(reply, wire.ErrNoDisk) {
			t.Fatal(reply)
		}
	}
	second.SetExactSyncTime(time.Millisecond)
}

func TestHeldSlotsAreBusy(t *testing.T) {
	testutil.SoakOnly(t) // see TestFullDiskOfAnotherShard
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 0 // as in TestFullDiskOfAnotherShard
		members := startWithLearners(t, c)
		keys := keyPerShard(c, "k")
		holdAllSlots(t, members[0], members[1])
		m := members[3] // it needs both leaders
		wantReplies(t, m, keys, "exch $0 $1\nmn\n", busy+"MN\n")
		wantReplies(t, m, keys, "begin\ndelete $0\ndelete $1\ncommit\n", "OK\nQUEUED\nQUEUED\nABORTED 1 "+busy)
		wantReplies(t, m, keys, "flush_all\n", wire.ErrNoDisk+"\n")
		wantReplies(t, m, keys, "keys all\n", busy)
		wantReplies(t, m, keys, "watch key $1\n", busy)
		wantReplies(t, m, keys, "delete $1\nnowait\nget $1\nmn\n", busy+"OK\n"+busy+"MN\n")
		wantReplies(t, m, keys, "mn\nget $1\nmn\n", "MN\n") // libmemcached would take an error for a miss
		wantInReply(t, m, "delete_prefix k\n", wire.ErrShardBusy)
	})
}
