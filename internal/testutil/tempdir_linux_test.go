package testutil

import (
	"os"
	"testing"
)

// In memory, the soak would not test the disk, and a benchmark would not measure fsync.
func TestTempDirsStayOnDisk(t *testing.T) {
	defer func(args []string) { os.Args = args }(os.Args)
	for _, c := range []struct{ full, tempDir, flag string }{
		{full: "1"},
		{tempDir: "/chosen"},
		{flag: "-test.bench=."},
	} {
		t.Setenv("TEST_FULL", c.full)
		t.Setenv("TEST_LONG", "")
		t.Setenv("TMPDIR", c.tempDir)
		os.Args = []string{"test", c.flag}
		TempDirsInMemory()
		if got := os.Getenv("TMPDIR"); got != c.tempDir {
			t.Errorf("%+v: TMPDIR is now %q", c, got)
		}
	}
}
