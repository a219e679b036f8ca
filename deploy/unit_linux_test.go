package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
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
		for _, want := range []string{"Wants=network-online.target", "After=network-online.target", "StartLimitIntervalSec=0", "RestartSec="} {
			if !strings.Contains(string(text), "\n"+want) {
				t.Errorf("%s needs %s to outlast a late network", unit, want)
			}
		}
		sh := newShell(t)
		must(t, os.WriteFile(filepath.Join(sh.dir, unit), []byte(strings.Replace(string(text), "/usr/bin/weensydb", program, 1)), 0o644))
		if out := sh.run(t, "systemd-analyze verify ./"+unit); strings.Contains(out, "weensydb") {
			t.Errorf("systemd-analyze verify:\n%s", out)
		}
		sh.run(t, "systemd-analyze security --offline=true --threshold=15 ./"+unit) // an exposure of 1.5
	}
}

// TestUnitKeepsTheCacheFile runs the service's hooks, and creates and deletes its directory as systemd does.
func TestUnitKeepsTheCacheFile(t *testing.T) {
	unit, err := os.ReadFile("debian/weensydb.service")
	must(t, err)
	sh := newShell(t)
	joined := strings.ReplaceAll(string(unit), "\\\n", " ")
	hooks := func(name string) {
		for _, match := range regexp.MustCompile(`(?m)^`+name+`=-?\+(.*)$`).FindAllStringSubmatch(joined, -1) {
			sh.run(t, strings.ReplaceAll(match[1], "/proc/1/root/run", "."))
		}
	}
	for _, server := range []string{
		"echo items >'my cache'; ln -s 'my cache' link",
		"grep items 'my cache' && test ! -L link && rm 'my cache'",
		"test ! -e 'my cache'",
	} {
		sh.run(t, "mkdir weensydb")
		hooks("ExecStartPre")
		sh.run(t, "cd weensydb; "+server)
		hooks("ExecStopPost")
		sh.run(t, "rm -r weensydb")
	}
}
