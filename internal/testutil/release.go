package testutil

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// BuildRelease builds the program of a commit, and returns its path. The commit's source is in the
// same directory. The peer port is encrypted, so no recording can stand in for an old node.
func BuildRelease(t testing.TB, commit string) (program string) {
	t.Helper()
	NeedTools(t, "git", "tar")
	dir := t.TempDir()
	archive, program := filepath.Join(dir, "source.tar"), filepath.Join(dir, "released.exe")
	for _, args := range [][]string{
		{"git", "-C", "../..", "archive", "-o", archive, commit}, // the callers are in test/NAME
		{"tar", "-xf", archive, "-C", dir},
		{"go", "build", "-C", dir, "-ldflags=-s", "-o", program, "./cmd/weensydb"},
	} {
		if output, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%q: %v\n%s", args, err, output)
		}
	}
	return program
}
