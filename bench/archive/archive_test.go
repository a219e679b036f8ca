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

// TestQuick runs both rows against real servers.
func TestQuick(t *testing.T) {
	if runtime.NumCPU() < 2 {
		t.Skip("the benchmark needs two CPUs")
	}
	programs := rival.Programs{Source: "../.."}
	testutil.Must(t, programs.Build(t.TempDir()))
	var out strings.Builder
	args := []string{"-keys", "1000", "-rounds", "1", "-duration", "400ms", "-rate", "2000", "-memory", "64M", "-weensydb", programs.WeensyDB}
	testutil.Must(t, run(t.Context(), args, &out))
	for _, row := range []string{`one node \| 2000`, `2 shards \| 1000`} {
		if !regexp.MustCompile(`\| ` + row + `( \| [\d,.]+[^|]*){7} \|`).MatchString(out.String()) {
			t.Errorf("no figures for %q in\n%s", row, &out)
		}
	}
}
