package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestProfileMatchesSource fails when the hottest functions of the profile have been renamed or
// removed, because the compiler ignores those silently.
func TestProfileMatchesSource(t *testing.T) {
	top, err := exec.Command("go", "tool", "pprof", "-top", "-filefunctions", "-show=^weensydb/", "-nodecount=40", filepath.Join("..", profile)).Output()
	must(t, err)
	functions := regexp.MustCompile(`weensydb/\S*[.)]\.?(\w+) weensydb/(\S+\.go)`).FindAllStringSubmatch(string(top), -1)
	var stale []string
	for _, f := range functions {
		source, _ := os.ReadFile(filepath.Join("..", f[2]))
		if !strings.HasPrefix(f[1], "func") && !regexp.MustCompile(`(?m)^func (\(.*\) )?`+f[1]+`\b`).Match(source) {
			stale = append(stale, f[0])
		}
	}
	if len(functions) < 30 || len(stale) > len(functions)/10 {
		t.Errorf("run bench/profile.sh; of %d functions in the profile, these are gone: %q", len(functions), stale)
	}
}
