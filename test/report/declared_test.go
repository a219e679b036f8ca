//go:build integration

package main

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// TestDeclarations checks which declared tests run in each build, and that the report accepts the skips of the others.
func TestDeclarations(t *testing.T) {
	testutil.SoakOnly(t)
	passedTest := regexp.MustCompile(`"Action":"pass",.*"Test":"Test(\w+)"`)
	for _, c := range []struct{ build, env, want string }{
		{"-race=false", "CI=true", "Sequential Heavy Undeclared"},
		{"-race=false", "TEST_FULL=1", "Sequential Heavy SoakOnly Undeclared"},
		{"-race", "CI=true", "Undeclared"},
		{"-race", "TEST_LONG=1", "Sequential Heavy SoakOnly Undeclared"},
		{"-tags=lockcheck", "CI=true", "Sequential Undeclared"},
	} {
		t.Run(c.build+" "+c.env, func(t *testing.T) {
			cmd := exec.Command("go", "test", "-json", "-count=1", "-vet=off", c.build, "./testdata/declared")
			cmd.Env = append(os.Environ(), "TEST_FULL=", "TEST_LONG=", c.env)
			events := testutil.Output(t, cmd)

			var passed []string
			for _, match := range passedTest.FindAllStringSubmatch(events, -1) {
				passed = append(passed, match[1])
			}
			if got := strings.Join(passed, " "); got != c.want {
				t.Errorf("%q ran, want %q", got, c.want)
			}

			var out strings.Builder
			accepted := report(strings.NewReader(events), &out, "")
			if !accepted || strings.Contains(out.String(), "SKIPPED") {
				t.Errorf("the report does not accept the declared skips:\n%s", &out)
			}
		})
	}
}
