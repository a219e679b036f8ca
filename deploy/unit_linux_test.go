package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// TestUnit has systemd check the syntax of the services and rate their sandboxes.
func TestUnit(t *testing.T) {
	testutil.NeedTools(t, "systemd-analyze", "true")
	program, _ := exec.LookPath("true") // verify wants one that exists
	for _, unit := range []string{"weensydb.service", "weensydb-archive.service"} {
		text, err := os.ReadFile("debian/" + unit)
		must(t, err)
		sh := newShell(t)
		must(t, os.WriteFile(filepath.Join(sh.dir, unit), []byte(strings.Replace(string(text), "/usr/bin/weensydb", program, 1)), 0o644))
		if out := sh.run(t, "systemd-analyze verify ./"+unit); strings.Contains(out, "weensydb") {
			t.Errorf("systemd-analyze verify:\n%s", out)
		}
		sh.run(t, "systemd-analyze security --offline=true --threshold=15 ./"+unit) // an exposure of 1.5
	}
}
