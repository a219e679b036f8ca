//go:build linux

package main

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"weensydb/bench/rival"
	"weensydb/load"
)

func TestMain(m *testing.M) {
	if config := os.Getenv(serveSlow); config != "" { // the test of the slow disk started it
		if err := serveSlowDisk(config); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

func TestSummary(t *testing.T) {
	start := time.Now()
	before := reading{start, time.Second, time.Second, 0, 2 * time.Second, 100}
	after := reading{start.Add(2 * time.Second), 3 * time.Second, 2 * time.Second, 0, 6 * time.Second, 300}
	r := summary(before, after, load.Result{Operations: 1000})
	if r.perSync != 5 {
		t.Errorf("%+v", r)
	}
	if want := 50 / float64(runtime.NumCPU()); r.others != want {
		t.Errorf("others have %v %%, want %v", r.others, want)
	}
}

func TestPipelines(t *testing.T) {
	if depths, err := parsePipelines("1, 16"); err != nil || len(depths) != 2 || depths[1] != 16 {
		t.Error(depths, err)
	}
	for _, list := range []string{"", "0", "x", "1,,2", "-1"} {
		if _, err := parsePipelines(list); err == nil {
			t.Errorf("%q was taken", list)
		}
	}
}

func TestFileSystemInMemoryIsRefused(t *testing.T) {
	if _, err := os.Stat("/dev/shm"); err != nil {
		t.Skip("this test needs a file system in memory at /dev/shm, which Linux has and others have not")
	}
	if _, err := rival.FileSystem("/dev/shm"); err == nil || !strings.Contains(err.Error(), "in memory") {
		t.Error(err)
	}
	if name, err := rival.FileSystem("/nowhere"); err == nil {
		t.Error(name)
	}
}

func TestSlowDisk(t *testing.T) {
	const sync = 3 * time.Millisecond
	disk, err := mountSlow(t.TempDir(), sync)
	if err != nil {
		t.Skip("this test needs leave to mount a FUSE file system (root, or Debian package fuse3): ", err)
	}
	defer disk.unmount()
	took, err := rival.TimeSync(disk.mount)
	if err != nil || took < sync {
		t.Errorf("a sync took %v, want %v at least (error: %v)", took, sync, err)
	}
	before, err := disk.syncs()
	if err != nil || before < 200 {
		t.Errorf("%d syncs counted of more than 200 (error: %v)", before, err)
	}
	dir, err := os.Open(disk.mount)
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	if err := dir.Sync(); err != nil {
		t.Error(err)
	}
	if after, err := disk.syncs(); err != nil || after != before+1 {
		t.Errorf("%d syncs after that of a directory, %d before (error: %v)", after, before, err)
	}
}
