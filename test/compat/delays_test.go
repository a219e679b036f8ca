//go:build integration

package compat

import (
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
)

// delayedJobs reads a mailbox with a message that was released with a delay, one sent with a delay, and a ready one.
const delayedJobs = `> backlog NAME
BACKLOG NAME 3 0 20 0 2 ...
END
> recv NAME
MESSAGE NAME 5 ...
ready
> recv NAME
EMPTY
> peek NAME 0
PEEKED NAME 8 ...
deferred`

func checkDelays(t *testing.T, addr string, mailboxes ...string) {
	t.Helper()
	for _, name := range mailboxes {
		checkTranscript(t, addr, strings.ReplaceAll(delayedJobs, "NAME", name))
	}
}

// TestControlVersion4 opens a single node with delayed messages in its log and in a snapshot of version 4.
func TestControlVersion4(t *testing.T) { sinceVersion8(t, checkControlVersion4) }

func checkControlVersion4(t *testing.T, release string) {
	dir := extract(t, release, "delays/0")
	run(t, "", current, "verify", dir)
	if summary := clitest.Succeed(t, "", "inspect", dir); !strings.Contains(summary, "format 4") {
		t.Errorf("inspect prints:\n%s", summary)
	}
	checkDelays(t, open(t, dir).MemcacheAddr(), "saved", "logged")
}

func TestBackupVersion4(t *testing.T) { sinceVersion8(t, checkBackupVersion4) }

func checkBackupVersion4(t *testing.T, release string) {
	for _, name := range []string{"delays/backup", "format8/backup"} {
		dir := restore(t, fixtureFile(t, release, name))
		checkDelays(t, open(t, dir).MemcacheAddr(), "saved")
	}
}

// TestFormat8Member starts a member with delayed messages in its log and in a snapshot of version 5.
func TestFormat8Member(t *testing.T) {
	t.Parallel()
	sinceVersion8(t, checkFormat8Member)
}

func checkFormat8Member(t *testing.T, release string) {
	member := startMembers(t, release, "format8/0").Leader()
	if version := member.Survey(t.Context()).Version; version != servedFormat(release) {
		t.Errorf("format %d, want %d", version, servedFormat(release))
	}
	checkDelays(t, member.Config.Memcache[0], "saved", "logged")
}

// TestRestoredCluster starts the members of "cluster create --restore". They serve clients only if their catalog
// says that the restore has ended.
func TestRestoredCluster(t *testing.T) {
	t.Parallel()
	sinceVersion8(t, checkRestoredCluster)
}

func checkRestoredCluster(t *testing.T, release string) {
	c := clustertest.New(t, func(config *weensydb.Config) {
		config.Now, config.Elapsed = now, noTimeElapsed
		config.Memory, config.MaxItemSize = 16<<20, 64<<10
	})
	c.ElectionTimeout = clustertest.Calm
	c.Key = loadKey(t, release)
	for _, name := range []string{"restored/0", "restored/1", "restored/2"} {
		m := c.Add()
		m.Config.Dir, m.Bootstrap, m.Advertise = extract(t, release, name), 3, m.Peer
	}
	for _, m := range c.Members {
		m.Start()
	}
	c.AwaitVoters(3)
	checkDelays(t, c.Leader().Config.Memcache[0], "saved", "logged")
}
