package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// TestUnit has systemd check the service's syntax and rate its sandbox.
func TestUnit(t *testing.T) {
	testutil.NeedTools(t, "systemd-analyze", "true")
	text, err := os.ReadFile("debian/weensydb.service")
	must(t, err)
	program, _ := exec.LookPath("true") // verify wants one that exists
	sh := newShell(t)
	must(t, os.WriteFile(filepath.Join(sh.dir, "weensydb.service"), []byte(strings.Replace(string(text), "/usr/bin/weensydb", program, 1)), 0o644))
	if out := sh.run(t, "systemd-analyze verify ./weensydb.service"); strings.Contains(out, "weensydb") {
		t.Errorf("systemd-analyze verify:\n%s", out)
	}
	sh.run(t, "systemd-analyze security --offline=true --threshold=15 ./weensydb.service") // an exposure of 1.5
}
