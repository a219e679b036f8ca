//go:build integration && unix

package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// documentedSources are the Go files of the last release from which its manual quotes, as patterns for git.
var documentedSources = []string{
	"example*_test.go", "client/example*_test.go", "commit/transaction/example*_test.go", "dsm/example_test.go",
	"httpserver/example_test.go", "naming/example_test.go", "peer/example_test.go", "sim/example_test.go",
	"examples/*/*.go", "examples/web/*",
	":!examples/*/go.*", ":!examples/fileservice/main_test.go", ":!examples/mail/main_test.go", // they use internal packages
	":!examples/transfer/main_test.go", ":!examples/shortener/*_test.go",
}

// outsideModule returns a module with documentedSources, which uses this version of WeensyDB.
func outsideModule(t *testing.T) (dir string) {
	testutil.NeedTools(t, "git", "tar")
	root, err := filepath.Abs("../..")
	testutil.Must(t, err)
	dir = t.TempDir()
	archive := exec.Command("git", "-C", root, "archive", "-o", filepath.Join(dir, "source.tar"), lastRelease, "--")
	archive.Args = append(archive.Args, documentedSources...)
	testutil.Output(t, archive)
	runIn(t, dir, "tar", "-xf", "source.tar")
	runIn(t, dir, "go", "mod", "init", "example.org/outside")
	runIn(t, dir, "go", "work", "init", ".", root, filepath.Join(root, "examples/web")) // for its libraries
	return dir
}

func runIn(t *testing.T, dir, program string, args ...string) (output string) {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	cmd.Stdin = strings.NewReader("to be or not to be\n")
	return testutil.Output(t, cmd)
}

// TestProgramsOfLastRelease runs the examples of the last release unchanged, from outside the module.
func TestProgramsOfLastRelease(t *testing.T) {
	testutil.SoakOnly(t) // apidiff covers their compilation
	t.Parallel()
	dir := outsideModule(t)
	results := runIn(t, dir, "go", "test", "-vet=off", "./...")
	if passed := strings.Count("\n"+results, "\nok "); passed != 10 {
		t.Errorf("%d packages have passed, want 10:\n%s", passed, results)
	}

	runIn(t, dir, "go", "build", "-o", "bin/", "./examples/...")
	east, west := dbtest.OpenUnsynced(t, weensydb.Config{}), dbtest.OpenUnsynced(t, weensydb.Config{})
	testutil.Must(t, east.Set(t.Context(), "alice", []byte("100")))
	testutil.Must(t, west.Set(t.Context(), "bob", []byte("100")))
	testutil.Must(t, os.WriteFile(filepath.Join(dir, "data"), []byte("the content"), 0o600))
	for _, c := range []struct{ command, want string }{
		{"embed", "2 be"},
		{"primes " + east.MemcacheAddr(), "82025"},
		{"transfer " + east.MemcacheAddr() + " " + west.MemcacheAddr() + " 30", "moved 30"},
		{"mail " + east.MemcacheAddr() + ` 1 {"To":"ann"}`, ""},
		{"fileservice read -dir . data", "the content"},
	} {
		words := strings.Fields(c.command)
		if got := runIn(t, dir, filepath.Join(dir, "bin", words[0]), words[1:]...); !strings.Contains(got, c.want) {
			t.Errorf("%s printed %q, want %q", c.command, got, c.want)
		}
	}
	if boxes, err := east.Mailboxes(t.Context(), "mail"); len(boxes) != 1 {
		t.Errorf("the mail sender has left the mailboxes %v, want one (error: %v)", boxes, err)
	}
}
