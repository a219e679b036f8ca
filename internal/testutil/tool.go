package testutil

import (
	"os"
	"os/exec"
	"testing"
)

// NeedTools skips the test if one of the programs is not installed. With CI=true, it
// fails the test instead.
func NeedTools(t testing.TB, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil && os.Getenv("CI") == "true" {
			t.Fatal(err)
		} else if err != nil {
			t.Skip(err)
		}
	}
}
