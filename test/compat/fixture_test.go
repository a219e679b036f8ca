//go:build integration

package compat

import (
	"archive/zip"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil"
)

// now is the wall clock of the databases in this process, so that no item of a fixture expires.
func now() time.Time { return time.Unix(1_800_000_000, 0) }

// noTimeElapsed keeps leases from running.
func noTimeElapsed() time.Duration { return 0 }

var must = testutil.Must

// The releases, by their newest format version.
const (
	version1  = "884233e"
	version2  = "e19f093"
	version4  = "72421ec"
	version6  = "8fb56d22"
	version7  = "5c415246"
	version8  = "6a2167a0"
	version9  = "11e1b9e5"
	version10 = "650c6618"
)

// The last release is the only one whose nodes may share a cluster with those of this version.
const lastRelease, lastReleaseNumber, lastReleaseFormat = version10, "0.8.0", 10

// servedFormat returns the format in which this version serves a cluster that a release has created.
func servedFormat(release string) int {
	if release == version10 {
		return 10
	}
	return group.MinVersion
}

func fixtures(t *testing.T, commit string) fs.FS {
	archive, err := zip.OpenReader("testdata/" + commit + ".zip")
	must(t, err)
	t.Cleanup(func() { archive.Close() })
	return archive
}

// eachRelease runs test with the fixtures that all releases have.
func eachRelease(t *testing.T, test func(t *testing.T, release string)) {
	eachOf(t, test, version1, version2, version4, version6, version7, version8, version9, version10)
}

// sinceVersion2 runs test with the fixtures that the first release lacks.
func sinceVersion2(t *testing.T, test func(t *testing.T, release string)) {
	eachOf(t, test, version2, version4, version6, version7, version8, version9, version10)
}

// sinceVersion4 runs test with the fixtures that the first two releases lack.
func sinceVersion4(t *testing.T, test func(t *testing.T, release string)) {
	eachOf(t, test, version4, version6, version7, version8, version9, version10)
}

// sinceVersion6 runs test with the fixtures that the first three releases lack.
func sinceVersion6(t *testing.T, test func(t *testing.T, release string)) {
	eachOf(t, test, version6, version7, version8, version9, version10)
}

// sinceVersion7 runs test with the fixtures that the first four releases lack.
func sinceVersion7(t *testing.T, test func(t *testing.T, release string)) {
	eachOf(t, test, version7, version8, version9, version10)
}

// sinceVersion8 runs test with the fixtures that the first five releases lack.
func sinceVersion8(t *testing.T, test func(t *testing.T, release string)) {
	eachOf(t, test, version8, version9, version10)
}

// sinceVersion9 runs test with the fixtures that the first six releases lack.
func sinceVersion9(t *testing.T, test func(t *testing.T, release string)) {
	eachOf(t, test, version9, version10)
}

// sinceVersion10 runs test with the fixtures that the first seven releases lack.
func sinceVersion10(t *testing.T, test func(t *testing.T, release string)) {
	eachOf(t, test, version10)
}

func eachOf(t *testing.T, test func(t *testing.T, release string), releases ...string) {
	for _, release := range releases {
		t.Run(release, func(t *testing.T) { test(t, release) })
	}
}

// extract copies a directory and returns its path.
func extract(t *testing.T, commit, name string) string {
	tree, err := fs.Sub(fixtures(t, commit), name)
	must(t, err)
	dir := filepath.Join(t.TempDir(), name)
	must(t, os.CopyFS(dir, tree))
	return dir
}

// fixtureFile returns the contents of a file.
func fixtureFile(t *testing.T, commit, name string) string {
	content, err := fs.ReadFile(fixtures(t, commit), name)
	must(t, err)
	return string(content)
}
