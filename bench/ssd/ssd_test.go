//go:build linux

package main

import (
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"

	"weensydb/bench/rival"
	"weensydb/internal/testutil"
)

func TestVerify(t *testing.T) {
	d := newDataset(workload{keys: 2, size: 100})
	value := d.appendValue(nil, 1, 5)
	if err := d.verify(value, 1, 5); err != nil {
		t.Error(err)
	}
	if d.verify(value, 0, 5) == nil || d.verify(value, 1, 6) == nil {
		t.Error("a stale value or that of another key is accepted")
	}
	if d.verify(value[:2], 1, 5) == nil {
		t.Error("a truncated value is accepted")
	}
	for i := range value {
		if value[i] ^= 1; d.verify(value, 1, 0) == nil {
			t.Errorf("a change of byte %d is accepted", i)
		}
		value[i] ^= 1
	}
}

// TestQuick runs one workload of each mode against real servers.
func TestQuick(t *testing.T) {
	testutil.NeedTools(t, "memcached")
	programs := rival.Programs{Source: "../.."}
	if err := programs.Build(t.TempDir()); err != nil {
		t.Fatal(err)
	}
	for args, row := range map[string]string{"-m 16 -only small/zipf/multi": "keys/s", "-m 48 -restart -only 20000": "items verified after"} {
		t.Run(args, func(t *testing.T) {
			var out strings.Builder
			err := run(t.Context(), strings.Fields(args+" -rounds 1 -length 20ms -connections 2 -weensydb "+programs.WeensyDB), &out)
			if errors.Is(err, rival.ErrInMemory) || errors.Is(err, os.ErrPermission) || errors.Is(err, errors.ErrUnsupported) {
				testutil.Lacks(t, "a disk, and pidfd_getfd, which containers may forbid: "+err.Error())
			}
			if err != nil || !regexp.MustCompile(`\n`+row+`( +[1-9][\d,]*){2}\n`).MatchString(out.String()) {
				t.Errorf("no figures for %q (error: %v):\n%s", row, err, &out)
			}
		})
	}
}
