//go:build linux

package slow

import (
	"os"
	"testing"
	"time"

	"weensydb/bench/rival"
)

func TestMain(m *testing.M) {
	Main()
	os.Exit(m.Run())
}

func TestSlowDisk(t *testing.T) {
	const sync = 3 * time.Millisecond
	disk, err := Mount(t.TempDir(), sync)
	if err != nil {
		t.Skip("this test needs leave to mount a FUSE file system (root, or Debian package fuse3): ", err)
	}
	defer disk.Close()
	took, err := rival.TimeSync(disk.Dir)
	if err != nil || took < sync {
		t.Errorf("a sync took %v, want %v at least (error: %v)", took, sync, err)
	}
	before, err := disk.Syncs()
	if err != nil || before < 200 {
		t.Errorf("%d syncs counted of more than 200 (error: %v)", before, err)
	}
	dir, err := os.Open(disk.Dir)
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	if err := dir.Sync(); err != nil {
		t.Error(err)
	}
	if after, err := disk.Syncs(); err != nil || after != before+1 {
		t.Errorf("%d syncs after that of a directory, %d before (error: %v)", after, before, err)
	}
}
