//go:build linux

package slow

import (
	"os"
	"testing"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/testutil"
)

func TestMain(m *testing.M) {
	Main()
	os.Exit(m.Run())
}

func TestSlowDisk(t *testing.T) {
	const sync = 3 * time.Millisecond
	disk, err := Mount(t.TempDir(), sync)
	if err != nil {
		testutil.Lacks(t, "permission to mount a FUSE file system (root, or Debian package fuse3): "+err.Error())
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

func TestSetSync(t *testing.T) {
	const sync = 3 * time.Millisecond
	disk, err := Mount(t.TempDir(), 0)
	if err != nil {
		testutil.Lacks(t, "permission to mount a FUSE file system (root, or Debian package fuse3): "+err.Error())
	}
	defer disk.Close()
	if err := disk.SetSync(sync); err != nil {
		t.Fatal(err)
	}
	if took, err := rival.TimeSync(disk.Dir); err != nil || took < sync {
		t.Errorf("a sync took %v, want %v at least (error: %v)", took, sync, err)
	}
}

func TestLimitedDisk(t *testing.T) {
	const size, bandwidth = 1 << 20, 100 << 20
	disk, err := MountLimited(t.TempDir(), bandwidth)
	if err != nil {
		testutil.Lacks(t, "permission to mount a FUSE file system (root, or Debian package fuse3): "+err.Error())
	}
	defer disk.Close()
	began := time.Now()
	if err := os.WriteFile(disk.Dir+"/file", make([]byte, size), 0o600); err != nil {
		t.Fatal(err)
	}
	for range 4 { // the page cache must not serve them
		if data, err := os.ReadFile(disk.Dir + "/file"); len(data) != size {
			t.Fatal(len(data), err)
		}
	}
	if took, least := time.Since(began), 5*size*time.Second/bandwidth-burst; took < least {
		t.Errorf("it took %v, want at least %v", took, least)
	}
}
