package testutil

import (
	"os"
	"os/exec"
	"testing"
)

// Lacks skips a test that needs something that this machine does not have. With CI=true, it
// fails the test instead.
func Lacks(t testing.TB, what string) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatal("this test needs " + what)
	}
	t.Skip("this test needs " + what)
}

// NeedTools calls Lacks if one of the programs is not installed.
func NeedTools(t testing.TB, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			Lacks(t, "the program "+program+"; '.ci/run tools' installs it")
		}
	}
}

// Output runs cmd and returns its standard output and error. It ends the test if cmd fails.
func Output(t testing.TB, cmd *exec.Cmd) string {
	t.Helper()
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, output)
	}
	return string(output)
}
