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

func fixtures(t *testing.T) fs.FS {
	archive, err := zip.OpenReader("testdata/884233e.zip")
	must(t, err)
	t.Cleanup(func() { archive.Close() })
	return archive
}

// fixtureDir extracts a directory and returns its path.
func fixtureDir(t *testing.T, name string) string {
	tree, err := fs.Sub(fixtures(t), name)
	must(t, err)
	dir := filepath.Join(t.TempDir(), name)
	must(t, os.CopyFS(dir, tree))
	return dir
}

// fixtureFile returns the contents of a file.
func fixtureFile(t *testing.T, name string) string {
	content, err := fs.ReadFile(fixtures(t), name)
	must(t, err)
	return string(content)
}
