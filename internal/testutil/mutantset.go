package testutil

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// A MutantSet lets the tests of a package share one build of its mutants. Unlike with CatchMutants, each test
// checks for itself how its mutant fails, so Mutant.Test is not used. Call Remove after the last test.
type MutantSet struct {
	Dir     string   // the files of Mutants are relative to it
	Control string   // a test that the build must pass, at its plain size, with no mutant selected
	Mutants []Mutant // entries with the same name form one mutant

	once    sync.Once
	tempDir string
	program string // empty unless it was built and has passed Control
}

// Run calls check with the named mutant selected. To do so, it repeats the test t, and the code of its parents,
// in another process. Unless Full, it skips t.
func (s *MutantSet) Run(t *testing.T, name string, check func()) {
	t.Helper()
	declareMutants(t)
	if !slices.ContainsFunc(s.Mutants, func(m Mutant) bool { return m.Name == name }) {
		t.Fatalf("unknown mutant %q", name)
	}
	switch selected := os.Getenv("MUTANT"); selected {
	case "":
		s.once.Do(func() { s.build(t) })
		if s.program == "" {
			t.Fatal("the build of the mutants failed in an earlier test")
		}
		t.Log(wantPass(t, s.program, t.Name(), "MUTANT="+name))
	case name:
		check()
	default:
		t.Fatalf("the mutant %q is selected, so %q needs a subtest of its own", selected, name)
	}
}

// Remove deletes the build.
func (s *MutantSet) Remove() { os.RemoveAll(s.tempDir) }

func (s *MutantSet) build(t *testing.T) {
	sources := patchSources(t, s.Dir, s.Mutants)
	dir, err := os.MkdirTemp("", "mutants")
	Must(t, err)
	s.tempDir = dir
	program := filepath.Join(dir, "mutants.exe")
	buildMutants(t, sources, program)
	wantPass(t, program, s.Control, "TEST_FULL=", "TEST_LONG=")
	s.program = program
}

// wantPass runs one test or subtest of a program, with the seed and the timeout of this process.
func wantPass(t *testing.T, program, test string, env ...string) (output string) {
	t.Helper()
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^") + "$"
	cmd := exec.Command(program, "-test.v", "-test.run="+pattern)
	flag.Visit(func(f *flag.Flag) {
		if f.Name == "seed" || f.Name == "test.timeout" {
			cmd.Args = append(cmd.Args, "-"+f.Name+"="+f.Value.String())
		}
	})
	cmd.Env = append(os.Environ(), env...)
	output = Output(t, cmd)
	if !strings.Contains(output, "--- PASS: "+test+" (") {
		t.Fatalf("%s did not run:\n%s", test, output)
	}
	return strings.TrimSpace(statusLines.ReplaceAllString(output, ""))
}

// statusLines matches what -test.v prints besides the log of a test.
var statusLines = regexp.MustCompile(`(?m)^ *(=== |--- PASS|PASS$).*\n`)
