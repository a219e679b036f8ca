//go:build linux

package main

import (
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/testutil"
	"weensydb/load"
)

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
		testutil.Lacks(t, "a file system in memory at /dev/shm")
	}
	if _, err := rival.FileSystem("/dev/shm"); err == nil || !strings.Contains(err.Error(), "in memory") {
		t.Error(err)
	}
	if name, err := rival.FileSystem("/nowhere"); err == nil {
		t.Error(name)
	}
}
