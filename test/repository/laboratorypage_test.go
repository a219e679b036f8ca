package repository

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// TestLaboratoryPage does what docs/laboratory.md tells its reader to do. What it shows as a
// picture is what the program has just written.
func TestLaboratoryPage(t *testing.T) {
	t.Parallel() // it waits for a lease
	dir := t.TempDir()
	p := newPlayer(t, installed(t), filepath.Join(dir, "db"))
	p.at = dir
	page := string(mustRead(repository, "docs/laboratory.md"))
	for _, b := range blocksOf(page) {
		if b.lang != "mermaid" {
			if err := p.play(b); err != nil {
				t.Fatalf("docs/laboratory.md %v", err)
			}
			continue
		}
		if got, err := os.ReadFile(filepath.Join(dir, "impatient.mmd")); err != nil || strings.TrimSpace(string(got)) != strings.Join(b.lines, "\n") {
			t.Errorf("docs/laboratory.md line %d: the picture is %s, %v", b.line, got, err)
		}
	}
	faults, commands := p.playTable(page, repository)
	for _, fault := range faults {
		t.Errorf("docs/laboratory.md: %s", fault)
	}
	if commands < 30 {
		t.Errorf("docs/laboratory.md shows %d commands for six claims about five protocols", commands)
	}
}

var (
	tableCommand = regexp.MustCompile("`((?:weensydb|go test) [^`]+)`")
	slowCommand  = regexp.MustCompile(`lab (explore|check .* --seeds)`)
	goTestRun    = regexp.MustCompile(`^go test \./(\S+) -run (\w+)$`)
)

// playTable runs the commands in a document's tables: all have to end well. Of tests, which
// are run anyway, it looks whether there are any.
func (p *player) playTable(markdown string, tree fs.FS) (faults []string, commands int) {
	for line := range strings.Lines(markdown) {
		if !strings.HasPrefix(line, "| ") {
			continue
		}
		for _, found := range tableCommand.FindAllStringSubmatch(line, -1) {
			commands++
			if tests := goTestRun.FindStringSubmatch(found[1]); tests != nil {
				if !hasTest(tree, tests[1], tests[2]) {
					faults = append(faults, found[1]+": there is no such test")
				}
			} else if testutil.Quick() && slowCommand.MatchString(found[1]) || testutil.Plain() && commands%4 != 1 {
				continue // package lab checks the same claims at a smaller size
			} else if output, err := p.command(found[1]).CombinedOutput(); err != nil {
				faults = append(faults, fmt.Sprintf("%s: %v: %s", found[1], err, output))
			}
		}
	}
	return faults, commands
}

// hasTest reports whether a folder has a test with this in its name.
func hasTest(tree fs.FS, folder, name string) bool {
	files, _ := fs.Glob(tree, folder+"/*_test.go") // the pattern is a good one
	for _, file := range files {
		if regexp.MustCompile(`(?m)^func Test\w*` + name).Match(mustRead(tree, file)) {
			return true
		}
	}
	return false
}

func TestLaboratoryPageCatches(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the commands are a POSIX shell's")
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "weensydb"), []byte("#!/bin/sh\necho $1; exit $2\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	p := &player{env: []string{"PATH=" + dir + ":" + os.Getenv("PATH")}}
	for command, want := range map[string]string{
		"weensydb well 0":               "",
		"weensydb badly 1":              "exit status 1: badly",
		"go test ./peer -run Killed":    "",
		"go test ./peer -run Nonsense":  "no such test",
		"go test ./nowhere -run Killed": "no such test",
	} {
		faults, n := p.playTable("| a | `"+command+"` |\n", repository)
		if n != 1 {
			t.Errorf("%s: %d commands", command, n)
		}
		wantFault(t, faults, want)
	}
}
