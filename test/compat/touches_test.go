//go:build integration

package compat

import (
	"crypto/sha256"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

// touchFixture touches an item in a directory of 0.4.0, without changing its time, and takes a backup.
func touchFixture(t *testing.T, short bool) (dir, backup string) {
	dir, backup = extract(t, version6, "clean"), filepath.Join(t.TempDir(), "backup")
	db := dbtest.Open(t, weensydb.Config{
		Dir: dir, Memcache: []string{"127.0.0.1:0"}, Now: now, Elapsed: noTimeElapsed, ShortTouches: short,
	})
	const touch = "> touch expiring 2147483000\nTOUCHED"
	checkTranscript(t, db.MemcacheAddr(), touch)
	run(t, "", current, "backup", backup, "--server", db.MemcacheAddr())
	checkTranscript(t, db.MemcacheAddr(), touch)
	must(t, db.Close())

	records, err := command(current, "inspect", "--records", dir).Output()
	must(t, err)
	if strings.Contains(string(records), `"kind":"retime","key":"expiring","at":"2038-01-19T03:03:20.000Z"`) != short {
		t.Errorf("with short touches %t, the records end with %s", short, records[len(records)-300:])
	}
	checkDirectory(t, dir) // without the setting
	return dir, backup
}

// dataSums omits the lock file, which has a process ID.
func dataSums(t *testing.T, dir string) map[string][sha256.Size]byte {
	entries, err := os.ReadDir(dir)
	must(t, err)
	sums := map[string][sha256.Size]byte{}
	for _, entry := range entries {
		data, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		must(t, err)
		sums[entry.Name()] = sha256.Sum256(data)
	}
	delete(sums, "lock")
	return sums
}

func TestReleasesRefuseShortTouches(t *testing.T) {
	testutil.SoakOnly(t)
	ordinary, _ := touchFixture(t, false)
	dir, backup := touchFixture(t, true)
	before := dataSums(t, dir)
	refuses := func(t *testing.T, release string) {
		program := testutil.BuildRelease(t, release)
		var output strings.Builder
		serve := command(program, "serve", "--dir", dir, "--weensy=", "--memcache=127.0.0.1:0")
		serve.Stderr = &output
		must(t, serve.Start())
		defer time.AfterFunc(testutil.Timeout, func() { serve.Process.Kill() }).Stop()
		if err := serve.Wait(); err == nil || !strings.Contains(output.String(), "control has version 3") {
			t.Errorf("the release ends with %v: %s", err, &output)
		}
		if !maps.Equal(before, dataSums(t, dir)) {
			t.Error("the release has changed the directory")
		}
		run(t, "", program, "verify", ordinary)
		run(t, "", program, "restore", backup, filepath.Join(t.TempDir(), "restored"))
	}
	eachOf(t, refuses, version1, version2, version4, version6)
}

// TestControlVersion3 opens the directory of a single node that was killed after a short touch.
func TestControlVersion3(t *testing.T) { sinceVersion7(t, checkControlVersion3) }

func checkControlVersion3(t *testing.T, release string) {
	dir := extract(t, release, "touches/0")
	run(t, "", current, "verify", dir)
	records := clitest.Succeed(t, "", "inspect", "--records", dir)
	if !strings.Contains(records, `"kind":"retime","key":"expiring"`) {
		t.Errorf("the records have no Retime:\n%s", records)
	}
	if summary := clitest.Succeed(t, "", "inspect", dir); !strings.Contains(summary, "format 3") {
		t.Errorf("inspect prints:\n%s", summary)
	}
	checkDirectory(t, dir)
}
