//go:build linux

package main

import (
	"io"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"weensydb/bench/rival"
	"weensydb/internal/testutil"
)

// TestQuick runs every row against real servers.
func TestQuick(t *testing.T) {
	testutil.NeedTools(t, "memcached")
	if runtime.NumCPU() < 2 {
		testutil.Lacks(t, "two CPUs")
	}
	programs := rival.Programs{Source: "../.."}
	if err := programs.Build(t.TempDir()); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	args := []string{"-quick", "-memory", "64M", "-weensydb", programs.WeensyDB}
	if err := run(t.Context(), args, &out, io.Discard); err != nil {
		t.Fatal(err)
	}
	const positive = `[\d,.]*[1-9][\d,.]*`
	for _, r := range allRows() {
		want := `\| ` + regexp.QuoteMeta(r.name) + ` \| [\d,.]+ \| ` + positive + ` : ` + positive + ` \|`
		if !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("no figures for %q in\n%s", r.name, &out)
		}
	}
	if !strings.Contains(out.String(), "TLS 1.3") {
		t.Errorf("the TLS version is missing from\n%s", &out)
	}
}
