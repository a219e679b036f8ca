package main

import (
	"os"
	"os/exec"
	"slices"
	"testing"

	"weensydb/internal/testutil"
)

var must = testutil.Must

// A shell runs scripts in a directory, with variables added to the environment.
type shell struct {
	dir string
	env []string
}

// newShell returns a shell in an empty directory, in which git ignores the user's
// configuration and can reach only local repositories.
func newShell(t *testing.T) shell {
	return shell{t.TempDir(), []string{
		"LC_ALL=C", "GIT_CONFIG_GLOBAL=" + os.DevNull, "GIT_CONFIG_NOSYSTEM=1",
		"GIT_CONFIG_COUNT=2", "GIT_CONFIG_KEY_0=protocol.allow", "GIT_CONFIG_VALUE_0=never", "GIT_CONFIG_KEY_1=protocol.file.allow", "GIT_CONFIG_VALUE_1=always",
		"GIT_AUTHOR_NAME=test", "GIT_AUTHOR_EMAIL=test@example.com", "GIT_COMMITTER_NAME=test", "GIT_COMMITTER_EMAIL=test@example.com",
	}}
}

func (s shell) in(dir string) shell { return shell{dir, s.env} }

func (s shell) with(env ...string) shell { return shell{s.dir, slices.Concat(s.env, env)} }

func (s shell) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Dir = s.dir
	cmd.Env = append(cmd.Environ(), s.env...)
	return cmd
}

// run returns the output of a script, and ends the test if one of its commands fails.
func (s shell) run(t *testing.T, script string, args ...string) string {
	t.Helper()
	return testutil.Output(t, s.command("sh", append([]string{"-ec", script, "sh"}, args...)...))
}
