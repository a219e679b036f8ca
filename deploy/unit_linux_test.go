package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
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

// TestUnitsRequireTheirDisks has systemd compute the dependencies on mounts that the boot does not wait for.
func TestUnitsRequireTheirDisks(t *testing.T) {
	testutil.NeedTools(t, "systemd-analyze", "systemd-escape", "true")
	parents := []string{"/var", "/var/lib", "/var/lib/private"}
	for unit, places := range map[string][]string{
		"weensydb.service": {
			"/var/lib/weensydb", "/var/lib/weensydb/data",
			"/var/lib/private/weensydb", "/var/lib/private/weensydb/data",
		},
		"weensydb-archive.service": {"/var/lib/weensydb-archive", "/var/lib/private/weensydb-archive"},
	} {
		sh := newShell(t)
		source, err := filepath.Abs("debian/" + unit)
		must(t, err)
		const unrelated = "/var/lib/private/other"
		mounts := map[string]string{}
		for _, place := range slices.Concat(parents, places, []string{unrelated}) {
			mounts[place] = strings.TrimSpace(sh.run(t, `systemd-escape --path --suffix=mount "$1"`, place))
			text := "[Mount]\nWhat=/dev/disk/by-label/example\nOptions=nofail\nWhere=" + place + "\n"
			must(t, os.WriteFile(filepath.Join(sh.dir, mounts[place]), []byte(text), 0o644))
		}
		dump := sh.run(t, `sed 's|/usr/bin/weensydb|/bin/true|' "$1" >"$2"
			SYSTEMD_LOG_LEVEL=debug systemd-analyze verify "./$2" 2>/dev/null`, source, unit)
		for place, mount := range mounts {
			for _, dependency := range []string{"After", "Requires"} {
				got := strings.Contains(dump, "\t"+dependency+": "+mount+" ")
				if want := place != unrelated; got != want {
					t.Errorf("%s has %s=%s: %t, want %t", unit, dependency, mount, got, want)
				}
			}
		}
	}
}
