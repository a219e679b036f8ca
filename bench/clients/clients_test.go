//go:build linux

package main

import (
	"regexp"
	"strings"
	"testing"

	"weensydb/bench/rival"
	"weensydb/internal/testutil"
)

// TestQuick measures a load of each kind.
func TestQuick(t *testing.T) {
	testutil.NeedTools(t, "redis-server")
	programs := rival.Programs{Source: "../.."}
	testutil.Must(t, programs.Build(t.TempDir()))
	figures := regexp.MustCompile(`(?m)^\| .* \| [\d,]+ \(.*\) \| \w+ [\d,]+ \(.*\) \| \d.* \|$`)
	for _, only := range []string{"100 bytes, 16 writers", "fleet", "10 times 100 KB", "sets of 100 KB"} {
		var out strings.Builder
		args := strings.Fields("-valkey redis-server -rounds 6 -duration 1ms -memory 64M -pin=false")
		testutil.Must(t, run(t.Context(), append(args, "-weensydb", programs.WeensyDB, "-only", only), &out))
		if !figures.MatchString(out.String()) {
			t.Errorf("%s has no figures:\n%s", only, &out)
		}
	}
}
