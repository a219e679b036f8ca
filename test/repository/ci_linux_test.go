//go:build integration

package repository

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// TestCISkipsOnlyWhatHasPassed runs one step of a CI script after each of a series of changes.
func TestCISkipsOnlyWhatHasPassed(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	library, err := filepath.Abs(".ci/lib.sh")
	if err != nil {
		t.Fatal(err)
	}
	dir, cache := t.TempDir(), t.TempDir()
	for _, c := range []struct{ change, want string }{
		{"echo true >input", "--- ok"},
		{"touch input ignored", "skipped"},
		{"FORCE=1", "--- ok"},
		{"chmod +x input", "--- ok"},
		{"touch new", "--- ok"},
		{"export TEST_SEED=2", "--- ok"},
		{"echo false >input", "FAILED"},
		{"true", "FAILED"},
		{"echo 'touch during' >input", "--- ok"},
		{"rm during", "--- ok"},
	} {
		cmd := exec.Command("bash", "-c", c.change+`; . "$0"; step s unless_passed ./ignored sh input`, library)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "XDG_CACHE_HOME="+cache, "FORCE=", "TEST_SEED=1")
		output, err := cmd.CombinedOutput()
		if !strings.HasPrefix(string(output), "=== s\n"+c.want) {
			t.Errorf("after %q, want %q, got (%v):\n%s", c.change, c.want, err, output)
		}
	}
}
