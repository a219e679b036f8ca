package main

import (
	"os"
	"os/exec"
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
