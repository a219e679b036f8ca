//go:build integration

package cli

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// TestLabServe passes the command that the page shows through a shell, and compares its trace
// with that of the page.
func TestLabServe(t *testing.T) {
	clitest.NeedShell(t)
	cmd := exec.Command(os.Args[0], "lab", "serve", "--port", "0")
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	server := clitest.StartAs(t, cmd)
	var address string
	if _, err := fmt.Fscanf(bufio.NewReader(stdout), "Open %s", &address); err != nil || !strings.HasPrefix(address, "http://127.0.0.1:") {
		t.Fatalf("address %q, %v", address, err)
	}

	const commit = "two-phase-commit/coordinator-dead"
	for _, query := range []url.Values{
		{"scenario": {commit}},
		{"scenario": {commit}, "faults": {""}},
		{"scenario": {commit}, "do": {"cut"}, "target": {"1<->*"}, "row": {"20"}},
		{"scenario": {commit}, "faults": {`lose c->1 it's"$HOME"\ 1`}},
		{"scenario": {commit}, "faults": {strings.Repeat("delay c->1 PREPARE 1 by 1us\n", 100)}},
		{"scenario": {"raft/election"}, "seed": {"18446744073709551615"}, "do": {"pause"}, "target": {"2"}, "row": {"100"}},
	} {
		command, want := fetchRun(t, address+"run?"+query.Encode())
		words, err := exec.Command("sh", "-c", `weensydb() { printf '%s\0' "$@"; }; `+command+" --format ndjson").Output()
		if err != nil {
			t.Fatalf("%s: %v", command, err)
		}
		if o := clitest.Invoke(t, "", strings.Split(strings.TrimSuffix(string(words), "\x00"), "\x00")...); o.Stdout != want {
			t.Errorf("%s prints another trace:\n%.300s%s\nwant\n%.300s", command, o.Stdout, o.Stderr, want)
		}
	}

	server.Signal(os.Interrupt)
	if code, stderr := server.Exit(); code != exit.CodeOK || stderr != "" {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func fetchRun(t *testing.T, address string) (command, trace string) {
	t.Helper()
	body := fetch(t, address)
	first, trace, _ := strings.Cut(body, "\n")
	var summary struct{ Command string }
	if err := json.Unmarshal([]byte(first), &summary); err != nil {
		t.Fatalf("%s: %.300s, %v", address, body, err)
	}
	return summary.Command, trace
}

func TestLabServePortTaken(t *testing.T) {
	_, port, _ := net.SplitHostPort(testutil.Listen(t).Addr().String())
	if o := clitest.Invoke(t, "", "lab", "serve", "--port", port); o.Code != exit.CodeRefused || !strings.Contains(o.Stderr, "--port") {
		t.Errorf("%+v", o)
	}
}

// TestLabExport exports the course, with the real output of the lessons' commands.
func TestLabExport(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "course")
	check(t, os.MkdirAll(filepath.Join(dir, "data"), 0o700))
	says(t, exit.CodeRefused, "not empty", "lab", "export", dir)
	check(t, os.WriteFile(filepath.Join(dir, "data", "weensydb-chapters.js"), nil, 0o600)) // an interrupted export

	// The export runs the whole course, which can take longer than testutil.Timeout under the race detector.
	export := exec.Command(os.Args[0], "lab", "export", dir)
	export.Env = append(os.Environ(), clitest.AsProgram+"=yes")
	testutil.Output(t, export)
	for name, want := range map[string]string{
		"index.html": "<!doctype html>", "data/lesson-subnets.js": "192.168.1.64", "runs/sync-atomic-increment.html": "sync/atomic-increment",
	} {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if !strings.Contains(string(content), want) || strings.Contains(string(content), `"recorded":true`) {
			t.Errorf("%s lacks %q, or is a recording: %v", name, want, err)
		}
	}
}
