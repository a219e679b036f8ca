//go:build integration

package compat

import (
	"io"
	"slices"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/store"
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
	sinceVersion4(t, func(t *testing.T, release string) { checkFormat(t, release, "routed/0") })
}

// TestFormat5Member starts a member that has run with lease reads.
func TestFormat5Member(t *testing.T) {
	t.Parallel()
	sinceVersion6(t, func(t *testing.T, release string) { checkFormat(t, release, "leases/0") })
}

// TestFormat7Member starts a member whose log has a memory limit, the time of a backup, an extended lease
// and a Retime.
func TestFormat7Member(t *testing.T) {
	t.Parallel()
	sinceVersion7(t, checkFormat7Member)
}

func checkFormat7Member(t *testing.T, release string) {
	more := func(config *weensydb.Config) { config.Memory = 32 << 20 }
	member, format := startMembersWith(t, more, release, "format7/0").Leader(), servedFormat(release)
	if status := member.Survey(t.Context()); status.Version != format || status.MemoryLimit != 20<<20 {
		t.Errorf("format %d with a limit of %d bytes, want %d and 20 MiB", status.Version, status.MemoryLimit, format)
	}
	if member.Counters().Log.LastBackup == 0 {
		t.Error("the time of the last backup is lost")
	}
	checkServed(t, member.Config.Memcache[0])
}

func checkFormat(t *testing.T, release, name string) {
	member := startMembers(t, release, name).Leader()
	if version := member.Survey(t.Context()).Version; version != group.MinVersion {
		t.Errorf("format %d, want %d", version, group.MinVersion)
	}
	checkServed(t, member.Config.Memcache[0])
}

// TestEvictingMember starts a member whose log has a change of the policy and evictions.
func TestEvictingMember(t *testing.T) {
	t.Parallel()
	sinceVersion6(t, checkEvictingMember)
}

func checkEvictingMember(t *testing.T, release string) {
	member, format := startMembers(t, release, "evicting/0").Leader(), servedFormat(release)
	if status := member.Survey(t.Context()); status.Version != format || status.Eviction != store.EvictExpiring {
		t.Errorf("format %d with the policy %v, want %d and expiring", status.Version, status.Eviction, format)
	}
	got := slices.Sorted(strings.FieldsSeq(clitest.Succeed(t, "", "keys", "--server", member.Config.Memcache[0])))
	want := slices.Sorted(strings.FieldsSeq(fixtureFile(t, release, "evicting/keys")))
	if !slices.Equal(got, want) {
		t.Errorf("the keys are %q, want %q", got, want)
	}
}

// TestShards starts a cluster of two shards in the newest format of each release.
func TestShards(t *testing.T) {
	t.Parallel()
	sinceVersion4(t, checkShards)
}

func checkShards(t *testing.T, release string) {
	format := servedFormat(release)
	c := startMembers(t, release, "shards/0", "shards/1")
	status := c.AwaitBalance()
	if first, second := status.Shards[0], status.Shards[1]; status.Version != format || first.Slots != 8153 || second.Slots != 8231 {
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
	sinceVersion4(t, checkShardsBackup)
}

func checkShardsBackup(t *testing.T, release string) {
	dir := restore(t, fixtureFile(t, release, "shards/backup"))
	db := open(t, dir)
	checkTranscript(t, db.MemcacheAddr(), repeatOnce)
	conn := testutil.Dial(t, db.MemcacheAddr())
	_, err := io.WriteString(conn, fixtureFile(t, release, "shards/prepare")+"quit\r\n")
	must(t, err)
	_, err = io.ReadAll(conn)
	must(t, err)
	must(t, db.Close())
	checkDirectory(t, dir)
}

// startMembers starts a directory of each shard. They move to free ports, and find each other there.
func startMembers(t *testing.T, release string, names ...string) *clustertest.Cluster {
	return startMembersWith(t, func(*weensydb.Config) {}, release, names...)
}

// startMembersWith is startMembers for the fixtures that need other settings.
func startMembersWith(t *testing.T, adjust func(*weensydb.Config), release string, names ...string) *clustertest.Cluster {
	c := clustertest.New(t, func(config *weensydb.Config) {
		config.Now, config.Elapsed, config.MaxItemSize = now, noTimeElapsed, 64<<10
		config.Memory = 16 << 20 // as in the fixture, or slots move to the shard that first reports more
		adjust(config)
	})
	c.ElectionTimeout = clustertest.Calm
	c.Key = loadKey(t, release)
	for shard, name := range names {
		dir := extract(t, release, name)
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
