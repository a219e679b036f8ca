package main

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// The commands themselves are tested in test/cli.
func TestMainRunsTheCommandLine(t *testing.T) {
	if os.Getenv("TEST_AS_PROGRAM") != "" {
		os.Args = []string{"weensydb", "--help"}
		main()
		return
	}
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), "TEST_AS_PROGRAM=yes")
	if help := testutil.Output(t, cmd); !strings.Contains(help, "Usage: weensydb") {
		t.Errorf("--help prints %q", help)
	}
}

// Every command pays for the initializers of all packages. See package lazyregexp for the remedy.
func TestInitializersAllocateLittle(t *testing.T) {
	const limit = 128 << 10 // bytes; generated code and test helpers do not count
	cmd := exec.Command(os.Args[0], "-test.run=^$")
	cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	trace, err := cmd.CombinedOutput()
	testutil.Must(t, err)
	var lines []string
	total := 0
	for _, m := range regexp.MustCompile(`(?m)^init (weensydb\S*) .* (\d+) bytes`).FindAllStringSubmatch(string(trace), -1) {
		if m[1] == "weensydb/api" || strings.Contains(m[1], "testutil") {
			continue
		}
		size, _ := strconv.Atoi(m[2])
		total += size
		lines = append(lines, m[0])
	}
	if total == 0 || total > limit {
		t.Errorf("the initializers allocate %d bytes, and the limit is %d:\n%s", total, limit, strings.Join(lines, "\n"))
	}
}
