//go:build integration

package cli

import (
	"os"
	"os/exec"
	"testing"

	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/pty"
)

// TestLabCaptureAtTerminal wants a line of text, and no binary data before it.
func TestLabCaptureAtTerminal(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for out, want := range map[string]string{
		"":  `^green: all invariants hold\s+wrote network-stream\.pcap`,
		"-": `^weensydb: standard output is a terminal`,
	} {
		cmd := exec.Command(program, "lab", "run", "network/stream", "--format", "pcap", "--out="+out)
		cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), clitest.AsProgram+"=1")
		pty.Start(t, cmd).Expect(want)
	}
}
