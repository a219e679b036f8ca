package testutil

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
)

// BuildRelease returns the path of the weensydb program of a commit. The cluster port is encrypted, so
// no recording can stand in for an old node.
func BuildRelease(t testing.TB, commit string) (program string) {
	t.Helper()
	return buildAt(t, commit, "weensydb", "./cmd/weensydb", nil)
}

// BuildWithRelease returns the path of the program in a Go file, built with the packages of a commit.
func BuildWithRelease(t testing.TB, commit, file string) (program string) {
	t.Helper()
	source, err := os.ReadFile(file)
	Must(t, err)
	name := fmt.Sprintf("program-%.8x", sha256.Sum256(source))
	return buildAt(t, commit, name, "./testprogram", source)
}

// buildAt builds a package of a commit, unless the user's cache directory already has the program.
// If source is not nil, it is the only file of that package.
func buildAt(t testing.TB, commit, name, pkg string, source []byte) (program string) {
	t.Helper()
	cache, err := os.UserCacheDir()
	Must(t, err)
	key := fmt.Sprintf("%s-%s-%s-%s", commit, runtime.Version(), runtime.GOOS, runtime.GOARCH)
	dir := filepath.Join(cache, "weensydb", "releases", key)
	program = filepath.Join(dir, name+".exe")
	if _, err := os.Stat(program); err == nil {
		return program
	}

	NeedTools(t, "git", "tar")
	tree := t.TempDir()
	archive := filepath.Join(tree, "source.tar")
	Output(t, exec.Command("git", "-C", "../..", "archive", "-o", archive, commit)) // the callers are in test/NAME
	Output(t, exec.Command("tar", "-xf", archive, "-C", tree))
	if source != nil {
		Must(t, os.Mkdir(filepath.Join(tree, pkg), 0o700))
		Must(t, os.WriteFile(filepath.Join(tree, pkg, "main.go"), source, 0o600))
	}

	// The rename keeps other test processes from seeing an incomplete program.
	Must(t, os.MkdirAll(dir, 0o700))
	staging, err := os.MkdirTemp(dir, "building")
	Must(t, err)
	defer os.RemoveAll(staging)
	built := filepath.Join(staging, "program.exe")
	Output(t, exec.Command("go", "build", "-C", tree, "-ldflags=-s", "-o", built, pkg))
	Must(t, os.Rename(built, program))
	return program
}
