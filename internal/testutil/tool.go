package testutil

import (
	"os"
	"os/exec"
	"runtime"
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
		if path, err := exec.LookPath(program); err != nil || isAppleStub(path) {
			Lacks(t, "the program "+program+"; '.ci/soak tools' installs it")
		}
	}
}

// isAppleStub reports whether path only offers to install Apple's command line tools, as it does on a new Mac.
func isAppleStub(path string) bool {
	if runtime.GOOS != "darwin" || path != "/usr/bin/git" && path != "/usr/bin/python3" {
		return false
	}
	return exec.Command("/usr/bin/xcode-select", "--print-path").Run() != nil
}

// NeedFineClock skips a test that expects every request to take a measurable time.
func NeedFineClock(t testing.TB) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no fine clock in Go: a request can take less than one tick of time.Now")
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
