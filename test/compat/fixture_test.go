package compat

import (
	"archive/zip"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// timeout limits the wait for something that must happen.
const timeout = time.Minute

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The commits that wrote the fixtures of each format version.
const version1, version2 = "884233e", "07daa48"

func fixtures(t *testing.T, commit string) fs.FS {
	archive, err := zip.OpenReader("testdata/" + commit + ".zip")
	must(t, err)
	t.Cleanup(func() { archive.Close() })
	return archive
}

// fixtureDir extracts a directory of version 1 and returns its path.
func fixtureDir(t *testing.T, name string) string { return extract(t, version1, name) }

func extract(t *testing.T, commit, name string) string {
	tree, err := fs.Sub(fixtures(t, commit), name)
	must(t, err)
	dir := filepath.Join(t.TempDir(), name)
	must(t, os.CopyFS(dir, tree))
	return dir
}

// fixtureFile returns the contents of a file.
func fixtureFile(t *testing.T, name string) string {
	content, err := fs.ReadFile(fixtures(t, version1), name)
	must(t, err)
	return string(content)
}
