package compat

import (
	"io"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
)

// repeatOnce repeats a transaction whose receipt is stored, and whose items were deleted since.
const repeatOnce = `> begin
OK
> add deleted 0 0 1
> o
QUEUED
> add flushed 0 0 1
> o
QUEUED
> commit_once once
STORED
STORED
COMMITTED ...
> get deleted flushed
END`

// commitAcross ends the transaction that is prepared on both shards.
const commitAcross = `> commit across
COMMITTED ...
> get deleted flushed
VALUE deleted 0 1
1
VALUE flushed 0 1
0
END
> delete deleted
DELETED
> delete flushed
DELETED`

// TestFormat3Member starts a member whose log has routed requests.
func TestFormat3Member(t *testing.T) {
	t.Parallel()
	member := startMembers(t, "routed/0").Leader()
	if version := member.Survey(t.Context()).Version; version != 3 {
		t.Errorf("format %d, want 3", version)
	}
	checkServed(t, member.Config.Memcache[0])
}

// TestShards starts a cluster of two shards in format 4.
func TestShards(t *testing.T) {
	t.Parallel()
	c := startMembers(t, "shards/0", "shards/1")
	status := c.AwaitBalance()
	if first, second := status.Shards[0], status.Shards[1]; status.Version != 4 || first.Slots != 8153 || second.Slots != 8231 {
		t.Errorf("format %d, with the shards %+v", status.Version, status.Shards)
	}
	addr := c.Members[1].Config.Memcache[0]
	checkTranscript(t, addr, commitAcross)
	checkServed(t, addr)
}

// TestShardsBackup restores the backup of that cluster. A backup of shards cannot have
// prepared transactions, so the test adds those of the workload.
func TestShardsBackup(t *testing.T) {
	t.Parallel()
	dir := restore(t, fixtureFile(t, version4, "shards/backup"))
	db := open(t, dir)
	checkTranscript(t, db.MemcacheAddr(), repeatOnce)
	conn := testutil.Dial(t, db.MemcacheAddr())
	_, err := io.WriteString(conn, fixtureFile(t, version4, "shards/prepare")+"quit\r\n")
	must(t, err)
	_, err = io.ReadAll(conn)
	must(t, err)
	must(t, db.Close())
	checkDirectory(t, dir)
}

// startMembers starts a directory of each shard. They move to free ports, and find each other there.
func startMembers(t *testing.T, names ...string) *clustertest.Cluster {
	c := clustertest.New(t, func(config *weensydb.Config) {
		config.Now, config.Elapsed, config.MaxItemSize = now, noTimeElapsed, 64<<10
		config.Memory = 16 << 20 // as in the fixture, or slots move to the shard that first reports more
	})
	c.ElectionTimeout = clustertest.Calm
	c.Key = loadKey(t, version4)
	for shard, name := range names {
		dir := extract(t, version4, name)
		run(t, "", current, "verify", dir)
		run(t, "", current, "inspect", "--records", dir)
		m := c.Add()
		m.Config.Dir, m.Shard, m.Bootstrap, m.Advertise = dir, shard, 1, m.Peer
		m.Start()
	}
	return c
}

// checkServed verifies the contents of a running cluster. Only a backup shows the item IDs.
func checkServed(t *testing.T, addr string) {
	checkTranscript(t, addr, repeatOnce)
	checkTranscript(t, addr, coordination)
	backup := clitest.Invoke(t, "", "backup", "-", "--server", addr)
	if backup.Code != 0 {
		t.Fatal(backup.Stderr)
	}
	checkItems(t, open(t, restore(t, backup.Stdout)), true)
}
