//go:build integration

package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/lab/exercise"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// labSays runs a lab command, checks its exit code and a part of its output, and returns standard output.
func labSays(t *testing.T, code int, want string, args ...string) string {
	t.Helper()
	o := clitest.Invoke(t, "", append([]string{"lab"}, args...)...)
	if all := o.Stdout + o.Stderr; o.Code != code || !strings.Contains(all, want) || strings.Contains(all, "\x1b") {
		t.Errorf("%q: %+v, want code %d and %q", args, o, code, want)
	}
	return o.Stdout
}

func TestLabExercise(t *testing.T) {
	testutil.NeedTools(t, "go")
	dir := filepath.Join(t.TempDir(), "my clock")
	page := filepath.Join(dir, "failure.html")
	grade := []string{"grade", "lamport", dir, "--runs", "20", "--reply-timeout", testutil.Timeout.String()}
	solve := func(source []byte, err error) {
		if err != nil || os.WriteFile(filepath.Join(dir, "solution.go"), source, 0o666) != nil {
			t.Fatal("cannot write the solution:", err)
		}
	}
	labSays(t, exit.CodeOK, "weensydb lab grade lamport '"+dir+"'", "exercise", "lamport", dir)
	output := labSays(t, exit.CodeRefused, page+"\nred: a receive is later than its send", grade...)
	if !strings.Contains(output, "Likely cause:\n  Check that the message carries") {
		t.Errorf("no likely cause in %q", output)
	}
	if html, err := os.ReadFile(page); !strings.Contains(string(html), "a receive is later than its send") {
		t.Errorf("the page lacks the violation: %v", err)
	}

	solve(os.ReadFile("../../internal/lab/exercise/testdata/lamport.go"))
	labSays(t, exit.CodeRefused, "not empty", "exercise", "lamport", dir)
	var result struct{ Stages []exercise.Stage }
	err := json.Unmarshal([]byte(labSays(t, exit.CodeOK, `"verdict":"green"`, append(grade, "--json")...)), &result)
	if err != nil || len(result.Stages) != 3 || result.Stages[2].Result != "passed" {
		t.Errorf("%+v, %v", result, err)
	}
	if _, err := os.Stat(page); err == nil {
		t.Error("the page of the earlier failure remains")
	}

	solve([]byte("package main\nfunc {"), nil)
	labSays(t, exit.CodeRefused, "solution.go:2:", grade...)
	labSays(t, exit.CodeRefused, `"cause":"The solution has a syntax`, append(grade, "--json", "--", "./missing")...)

	clitest.NeedShell(t)
	labSays(t, exit.CodeRefused, "invalid reply: ", append(grade, "--", "sh", "-c", `printf '\033[2J' >&2; printf '</script><b>\033[2J\n'`)...)
	if html, err := os.ReadFile(page); err != nil || strings.Contains(string(html), "</script><b>") {
		t.Errorf("the page is missing, or has the solution's markup: %v", err)
	}
}

func TestLabCourseCommandMistakes(t *testing.T) {
	dir := t.TempDir()
	labSays(t, exit.CodeUsage, "the exercises are lamport, ", "exercise", "raft", dir)
	labSays(t, exit.CodeUsage, "python", "exercise", "rpc", dir, "--language", "c")
	labSays(t, exit.CodeUsage, "solution.go or solution.py", "grade", "rpc", dir)
	labSays(t, exit.CodeUsage, "not a directory", "grade", "rpc", filepath.Join(dir, "\x1b"))
	labSays(t, exit.CodeUsage, "greater than 0", "grade", "rpc", dir, "--runs", "0")
	labSays(t, exit.CodeUsage, "the lessons are connection, ", "sockets", "\x1b")
	labSays(t, exit.CodeUsage, "from 0 to 32", "subnet", "10.0.0.1/\x1b")
}
