//go:build linux

package main

import (
	"regexp"
	"runtime"
	"strings"
	"testing"

	"weensydb/bench/rival"
	"weensydb/internal/testutil"
)

// TestQuick measures a single node and two shards.
func TestQuick(t *testing.T) {
	if runtime.NumCPU() < 2 {
		testutil.Lacks(t, "two CPUs")
	}
	testutil.NeedTools(t, "chrt")
	programs := rival.Programs{Source: "../.."}
	testutil.Must(t, programs.Build(t.TempDir()))
	figures := regexp.MustCompile(`(?m)^\| .*\| \d+\.\d+ \|( \d.*\))? \|$`)
	for _, shards := range []string{"1", "2"} {
		args := strings.Fields("-keys 1000 -rounds 6 -duration 100ms -rate 2000 -memory 64M")
		args = append(args, "-shards", shards, "-weensydb", programs.WeensyDB)
		var out strings.Builder
		testutil.Must(t, run(t.Context(), args, &out))
		if rows := figures.FindAllString(out.String(), -1); len(rows) != 5 {
			t.Errorf("%d of 5 rows have figures:\n%s", len(rows), &out)
		}
	}
}
