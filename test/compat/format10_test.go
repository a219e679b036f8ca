//go:build integration

package compat

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/backend/health"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

// stampedItems reads the result of the stamped writes, and repeats a send with its own body and with another.
const stampedItems = `> get NAME-counter NAME-other NAME-taken
VALUE NAME-counter 0 2
11
VALUE NAME-other 0 1
1
END
> send NAME 5 NAME
> first
SENT ...
> send NAME 5 NAME
> other
CLIENT_ERROR the request ID was used with other commands
> backlog NAME
BACKLOG NAME 1 ...
END`

// lowestClockPosition is below the positions of a database that has taken its first one from the clock.
const lowestClockPosition = 1 << 40

// clockOf returns a clock that stands at the time of a fixture's stamped writes, whose results are kept for minutes.
func clockOf(t *testing.T, release, fixture string) func() time.Time {
	ms, err := strconv.ParseInt(fixtureFile(t, release, fixture+"/time"), 10, 64)
	must(t, err)
	return func() time.Time { return time.UnixMilli(ms) }
}

// checkStamps sends the stamped writes of a fixture again. They must get their first replies, and change nothing.
func checkStamps(t *testing.T, addr, release, fixture string) {
	t.Helper()
	for _, name := range []string{"saved", "logged"} {
		checkTranscript(t, addr, strings.TrimSpace(fixtureFile(t, release, fixture+"/"+name+".calls")))
		checkTranscript(t, addr, strings.ReplaceAll(stampedItems, "NAME", name))
	}
}

// checkNotesInFiles checks that a directory has notes both in a snapshot of version 6 and in the log after it, which
// ends with a Retime.
func checkNotesInFiles(t *testing.T, dir string) {
	t.Helper()
	snapshots, err := filepath.Glob(filepath.Join(dir, "*.snap"))
	must(t, err)
	newest, err := os.ReadFile(snapshots[len(snapshots)-1])
	must(t, err)
	if version := binary.LittleEndian.Uint32(newest[8:]); version != 6 {
		t.Errorf("the snapshot has version %d", version)
	}
	var saved, logged int
	records := clitest.Succeed(t, "", "inspect", "--records", dir)
	for line := range strings.Lines(records) {
		if notes := strings.Count(line, `"kind":"note"`); strings.Contains(line, `"effects"`) {
			logged += notes
		} else {
			saved += notes
		}
	}
	if saved != 3 || logged != 3 || !strings.Contains(records, `"kind":"retime","key":"touched"`) {
		t.Errorf("got %d saved and %d logged notes, want 3 of each and a Retime:\n%s", saved, logged, records)
	}
}

// checkClockPositions checks an item that was touched, and that positions continue above its token.
func checkClockPositions(t *testing.T, addr string) {
	t.Helper()
	db := dbtest.Connect(t, client.Config{Addr: addr})
	must(t, db.Set(t.Context(), "new", nil))
	items, err := db.GetMulti(t.Context(), "touched", "new")
	must(t, err)
	touched := items["touched"]
	if string(touched.Value) != "t" || touched.CAS < lowestClockPosition || items["new"].CAS <= touched.CAS {
		t.Errorf("the items are %+v", items)
	}
	export := clitest.Succeed(t, "", "export", "-", "--server", addr)
	if !strings.Contains(export, `"expiry":"2038-01-19T03:03:20.000Z"`) {
		t.Errorf("the touch is lost: %s", export)
	}
}

// TestControlVersion6 opens a single node with the notes of stamps in its log and in a snapshot of version 6.
func TestControlVersion6(t *testing.T) { sinceVersion10(t, checkControlVersion6) }

func checkControlVersion6(t *testing.T, release string) {
	dir := extract(t, release, "stamps/0")
	clitest.Succeed(t, "", "verify", dir)
	if summary := clitest.Succeed(t, "", "inspect", dir); !strings.Contains(summary, "format 6") {
		t.Errorf("inspect prints:\n%s", summary)
	}
	checkNotesInFiles(t, dir)
	addr := dbtest.Open(t, weensydb.Config{
		Dir: dir, Memcache: []string{"127.0.0.1:0"}, Now: clockOf(t, release, "stamps"), Elapsed: noTimeElapsed,
	}).MemcacheAddr()
	checkStamps(t, addr, release, "stamps")
	checkExport(t, addr, fixtureFile(t, release, "stamps/export"))
	checkClockPositions(t, addr)
}

// startStampedMembers is startMembers at the time of the fixture's stamped writes.
func startStampedMembers(t *testing.T, release, fixture string, shards int) *clustertest.Cluster {
	clock := clockOf(t, release, fixture)
	var names []string
	for shard := range shards {
		names = append(names, fmt.Sprint(fixture, "/", shard))
	}
	return startMembersWith(t, func(config *weensydb.Config) { config.Now = clock }, release, names...)
}

// TestFormat10Member starts a member with the notes of stamps in its log and in a snapshot of version 6.
func TestFormat10Member(t *testing.T) {
	t.Parallel()
	sinceVersion10(t, checkFormat10Member)
}

func checkFormat10Member(t *testing.T, release string) {
	checkNotesInFiles(t, extract(t, release, "format10/0"))
	member := startStampedMembers(t, release, "format10", 1).Leader()
	if version := member.Survey(t.Context()).Version; version != servedFormat(release) {
		t.Errorf("format %d, want %d", version, servedFormat(release))
	}
	checkStamps(t, member.Config.Memcache[0], release, "format10")
	checkClockPositions(t, member.Config.Memcache[0])
}

// TestMovedStamps starts two shards, of which the second has received notes with its slots.
func TestMovedStamps(t *testing.T) {
	t.Parallel()
	sinceVersion10(t, checkMovedStamps)
}

func checkMovedStamps(t *testing.T, release string) {
	records := clitest.Succeed(t, "", "inspect", "--records", extract(t, release, "moved-stamps/1"))
	if !strings.Contains(records, `[{"kind":"silent"},{"kind":"note"}]`) {
		t.Errorf("the records have no moved note:\n%s", records)
	}
	c := startStampedMembers(t, release, "moved-stamps", 2)
	c.AwaitBalance()
	checkStamps(t, c.Members[1].Config.Memcache[0], release, "moved-stamps")
}

// TestBackupsAfterStamps restores the backups and the archive of those databases, which omit the notes.
func TestBackupsAfterStamps(t *testing.T) { sinceVersion10(t, checkBackupsAfterStamps) }

func checkBackupsAfterStamps(t *testing.T, release string) {
	for _, name := range []string{"stamps/backup", "format10/backup"} {
		addr := open(t, restore(t, fixtureFile(t, release, name))).MemcacheAddr()
		checkTranscript(t, addr, strings.ReplaceAll(stampedItems, "NAME", "saved"))
	}
	archive := extract(t, release, "stamps/archive")
	verifyArchive(t, archive)
	addr := restoreArchive(t, archive, "--latest").MemcacheAddr()
	checkExport(t, addr, fixtureFile(t, release, "stamps/export"))
	checkClockPositions(t, addr)
}

// TestClosedCluster starts a member that a failed restore has closed. It serves clients only after another restore.
func TestClosedCluster(t *testing.T) {
	t.Parallel()
	sinceVersion10(t, checkClosedCluster)
}

func checkClosedCluster(t *testing.T, release string) {
	member := startMembers(t, release, "closed/0").Members[0]
	testutil.Eventually(t, "the leader knows of the restore", func() bool {
		status := member.Survey(t.Context())
		return status.Leader != 0 && status.Restoring
	})
	if member.Status().Ready {
		t.Error("the member is ready")
	}
	key := clitest.InputFile(t, fixtureFile(t, release, "cluster.key"))
	backup := clitest.InputFile(t, fixtureFile(t, release, "stamps/backup"))
	clitest.Succeed(t, "", "cluster", "restore", backup, "--cluster", member.Peer, "--cluster-key", key,
		"--timeout", testutil.Timeout.String())
	checkTranscript(t, member.Config.Memcache[0], "> get saved-counter\nVALUE saved-counter 0 2\n11\nEND")
}

// TestProtection reads the membership of members that have run with an auth file.
func TestProtection(t *testing.T) {
	t.Parallel()
	sinceVersion10(t, checkProtection)
}

func checkProtection(t *testing.T, release string) {
	users := health.Protection{Users: true}
	for name, want := range map[string]group.Membership{"protected": {Protection: users}, "waived": {Waived: users}} {
		dir := extract(t, release, "protection/"+name)
		clitest.Succeed(t, "", "cluster", "recover", "--dir", dir, "--memory=16M") // it applies the log
		s, err := storage.Open(storage.Options{Dir: dir})
		must(t, err)
		if got := s.Newest().Membership; got.Protection != want.Protection || got.Waived != want.Waived {
			t.Errorf("%s: the membership is %+v", name, got)
		}
		must(t, s.Close())
	}
	unprotected := startMembers(t, release, "protection/waived").Leader()
	checkTranscript(t, unprotected.Config.Memcache[0], "> get guarded\nVALUE guarded 0 1\ng\nEND")
}
