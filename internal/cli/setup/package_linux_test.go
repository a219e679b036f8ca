package setup

import (
	"archive/zip"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

func TestUnitsNeedTheProgram(t *testing.T) {
	for _, f := range generated(t, allRoles).bundle("db1").Files {
		if filepath.Dir(f.Path) == unitDir {
			section, _, _ := strings.Cut(f.content, "\n\n")
			wantIn(t, section, "\nConditionFileIsExecutable=/usr/bin/weensydb")
		}
	}
}

// TestPurge runs the package's script in a temporary root. TestGuest in deploy has the running services.
func TestPurge(t *testing.T) {
	testutil.NeedTools(t, "sh")
	b := generated(t, allRoles).bundle("db1")
	for _, byHand := range []bool{false, true} {
		root, bin := t.TempDir(), t.TempDir()
		remains := map[string]bool{}
		write := func(path, content string, stays bool) {
			writeFile(t, root+path, content)
			remains[path] = stays
		}
		for _, f := range b.Files {
			if byHand {
				f.content = "# Adapted from this file:\n" + f.content
			}
			isIntegration := strings.HasPrefix(f.Path, unitDir) || f.Path == profilePath
			write(f.Path, f.content, byHand || !isIntegration)
		}
		for _, s := range bundleServices {
			write(unitDir+"/example.target.wants/"+s.unit, "", byHand && s.unit != archiverUnit)
		}
		for _, path := range []string{
			manifestPath, unitPath(serverUnit) + ".d/memory.conf", unitPath(proxyUnit) + ".replaced",
			unitPath("weensydb-backup-copy.service"), "/var/lib/weensydb/data/log", "/var/lib/weensydb-archive/base",
			"/var/backups/weensydb/1.backup",
		} {
			write(path, header, true)
		}
		// An old deb-systemd-helper ignores DPKG_ROOT.
		must(t, os.WriteFile(bin+"/deb-systemd-helper", []byte("#!/bin/sh\n"), 0o700))
		for range 2 { // dpkg repeats a purge that was interrupted
			purge := exec.Command("sh", "../../../deploy/debian/postrm", "purge")
			purge.Env = []string{"DPKG_ROOT=" + root, "PATH=" + bin + ":" + os.Getenv("PATH")}
			testutil.Output(t, purge)
		}
		for path, want := range remains {
			if _, err := os.Stat(root + path); (err == nil) != want {
				t.Errorf("written by hand: %t; %s remains: %t, want %t", byHand, path, err == nil, want)
			}
		}
	}
}

// allZones loads the copy of the tz database that comes with Go.
func allZones(t *testing.T) (zones []*time.Location) {
	testutil.NeedTools(t, "go")
	goroot := strings.TrimSpace(testutil.Output(t, exec.Command("go", "env", "GOROOT")))
	database, err := zip.OpenReader(goroot + "/lib/time/zoneinfo.zip")
	if err != nil {
		testutil.Lacks(t, "Go's lib/time/zoneinfo.zip")
	}
	defer database.Close()
	for _, f := range database.File {
		data, err := fs.ReadFile(database, f.Name)
		must(t, err)
		zone, err := time.LoadLocationFromTZData(f.Name, data)
		must(t, err)
		zones = append(zones, zone)
	}
	return zones
}

// irregularTimes maps each time of day that a zone skips or repeats in the next ten years to an example.
func irregularTimes(t *testing.T) map[string]string {
	const week = 7 * 24 * time.Hour // no zone changes its offset twice in it
	examples := map[string]string{}
	for _, zone := range allZones(t) {
		now := time.Now().In(zone)
		for day, end := now, now.AddDate(10, 0, 0); day.Before(end); day = day.Add(week) {
			_, before := day.Zone()
			_, after := day.Add(week).Zone()
			if before == after {
				continue
			}
			_, change := day.ZoneBounds()
			from := change.UTC().Add(time.Duration(min(before, after)) * time.Second)
			to := change.UTC().Add(time.Duration(max(before, after)) * time.Second)
			example := from.Format(time.DateOnly) + " in " + zone.String()
			for minute := from; minute.Before(to); minute = minute.Add(time.Minute) {
				examples[minute.Format("15:04")] = example
			}
		}
	}
	return examples
}

// Neither systemd nor Kubernetes runs a job whose local time is skipped.
func TestSchedulesExistInEveryTimeZone(t *testing.T) {
	irregular := irregularTimes(t)
	if irregular["03:00"] == "" {
		t.Error("03:00 is regular, although eastern Europe skips it")
	}
	for _, c := range []struct{ file, pattern, clock string }{
		{"templates/" + backupTimer, `OnCalendar=(\d\d:\d\d)\n`, "$1"},
		{"templates/" + verifyTimer, `OnCalendar=\S+ (\d\d:\d\d)\n`, "$1"},
		{"../../../deploy/chart/values.yaml", `schedule: "0 (\d) \* \* \*"`, "0$1:00"},
	} {
		pattern := regexp.MustCompile(c.pattern)
		schedule := pattern.FindString(testutil.ReadSource(t, c.file))
		if schedule == "" {
			t.Fatalf("%s lacks %s", c.file, pattern)
		}
		clock := pattern.ReplaceAllString(schedule, c.clock)
		if day := irregular[clock]; day != "" {
			t.Errorf("%s: %s is skipped or repeated on %s", c.file, clock, day)
		}
	}
}
