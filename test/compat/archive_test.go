//go:build integration

package compat

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

// verifyArchive replays the log from the first base of an archive to the second.
func verifyArchive(t *testing.T, archive string, flags ...string) {
	t.Helper()
	output := clitest.Succeed(t, "", append([]string{"archive", "verify", archive}, flags...)...)
	if !regexp.MustCompile(`verified .* 0 gaps; [1-9] replays? matched`).MatchString(output) {
		t.Errorf("archive verify prints %q", output)
	}
}

// restoreArchive opens a database with the state that the flags select.
func restoreArchive(t *testing.T, archive string, flags ...string) *weensydb.DB {
	t.Helper()
	backup := clitest.Succeed(t, "", append([]string{"archive", "restore", archive, "-"}, flags...)...)
	return open(t, restore(t, backup))
}

// TestArchive reads the archive of a single node, which has the workload between two bases.
func TestArchive(t *testing.T) { sinceVersion7(t, checkArchive) }

func checkArchive(t *testing.T, release string) {
	archive := extract(t, release, "archived/archive")
	verifyArchive(t, archive)
	checkItems(t, restoreArchive(t, archive, "--latest"), true)

	// Only the log has this state, in which the append is the last change.
	earlier := restoreArchive(t, archive, "--position=34")
	checkTranscript(t, earlier.MemcacheAddr(), "> gets plain counter\nVALUE plain 7 11 34\nhello world\nVALUE counter 0 2 ...\n40\nEND")
}

// TestEncryptedArchiveOfShards compares the restored items with an export of the cluster.
func TestEncryptedArchiveOfShards(t *testing.T) { sinceVersion7(t, checkEncryptedArchiveOfShards) }

func checkEncryptedArchiveOfShards(t *testing.T, release string) {
	dir := extract(t, release, "archived-shards")
	archive, key := filepath.Join(dir, "archive"), "--key-file="+filepath.Join(dir, "key")
	verifyArchive(t, archive, key)
	db := restoreArchive(t, archive, "--latest", key)
	checkExport(t, db.MemcacheAddr(), fixtureFile(t, release, "archived-shards/export"))
}

// checkExport compares a database with the export of a release.
func checkExport(t *testing.T, addr, export string) {
	t.Helper()
	got := slices.Sorted(strings.Lines(clitest.Succeed(t, "", "export", "-", "--server", addr)))
	isMessage := func(line string) bool { return strings.Contains(line, `"kind":"message"`) }
	if !isMessage(export) { // releases before 0.8.0 exported only items
		got = slices.DeleteFunc(got, isMessage)
	}
	if want := slices.Sorted(strings.Lines(export)); !slices.Equal(got, want) {
		t.Errorf("the export is\n%.100q, want\n%.100q", got, want)
	}
}

// TestQuotaFile checks that a quota file still yields the same quotas.
func TestQuotaFile(t *testing.T) { sinceVersion7(t, checkQuotaFile) }

func checkQuotaFile(t *testing.T, release string) {
	quotas, err := weensydb.LoadQuotas(filepath.Join(extract(t, release, "quotas"), "file"))
	must(t, err)
	db := dbtest.Open(t, weensydb.Config{Dir: t.TempDir(), Memory: 16 << 20, Memcache: []string{"127.0.0.1:0"}, Quotas: quotas})
	got := clitest.Succeed(t, "", "stats", "quotas", "--server", db.MemcacheAddr())
	if want := fixtureFile(t, release, "quotas/stats"); got != want {
		t.Errorf("the quotas are\n%s, want\n%s", got, want)
	}
}
