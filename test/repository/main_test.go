// Package repository tests the repository itself: it executes the examples of the documents, and
// checks rules such as the layers of imports. The pages that start many processes need the build
// tag integration.
package repository

import (
	"flag"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"weensydb/internal/cli"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// programName is the name under which the test binary acts as the program. An environment variable
// alone would not reach a command that a page runs with an empty environment.
const programName = "weensydb"

func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == programName {
		os.Setenv(clitest.AsProgram, "yes")
	}
	if os.Getenv(clitest.AsProgram) == "" {
		if err := prepare(); err != nil {
			log.Fatal(err)
		}
	}
	clitest.Main(m, cli.Main, cli.Run)
}

// prepare moves to the top of the repository, where the documents' commands run.
func prepare() error {
	// The path is absolute because go test does not know of the Chdir. It would otherwise reuse a
	// cached result after a document has changed.
	root, err := filepath.Abs("../..")
	if err != nil {
		return err
	}
	repository = os.DirFS(root)
	if err := os.Chdir(root); err != nil {
		return err
	}
	return flag.Set("test.parallel", "8") // the pages wait most of the time
}

func testBinary(t *testing.T) string {
	path, err := os.Executable()
	testutil.Must(t, err)
	return path
}

// programCommand prepares a run of the program.
func programCommand(t *testing.T, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), testBinary(t), args...)
	cmd.Args[0] = programName
	return cmd
}

// installed returns the variable by which a shell finds the program.
func installed(t *testing.T) (path string) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no POSIX shell")
	}
	bin := t.TempDir()
	testutil.Must(t, os.Symlink(testBinary(t), filepath.Join(bin, programName)))
	return "PATH=" + bin + string(filepath.ListSeparator) + os.Getenv("PATH")
}
