// Package repository has the tests of the repository itself: its documents are executed, and
// its rules hold, such as who imports whom.
package repository

import (
	"flag"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// bin is a directory for the programs that the pages name.
var bin string

func TestMain(m *testing.M) {
	os.Exit(run(m))
}

func run(m *testing.M) int {
	err := os.Chdir("../..") // where the documents are, and the reader of them
	if err == nil {
		// By its full name: go test does not know of the Chdir, and would take documents that
		// have changed for what it has tested already.
		var dir string
		dir, err = os.Getwd()
		repository = os.DirFS(dir)
	}
	if err == nil {
		bin, err = os.MkdirTemp("", "weensydb-pages")
	}
	if err == nil {
		err = flag.Set("test.parallel", "8") // the pages wait most of the time
	}
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(bin)
	return m.Run()
}

var build = sync.OnceValues(func() ([]byte, error) {
	cmd := exec.Command("go", "install", "-ldflags=-s", "./cmd/weensydb", "./examples/transfer", "./examples/primes") // as in the README
	cmd.Env = append(os.Environ(), "GOBIN="+bin)
	return cmd.CombinedOutput()
})

// installed builds the programs, and returns the variable by which commands find them.
func installed(t *testing.T) (path string) {
	t.Helper()
	if output, err := build(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	return "PATH=" + bin + string(filepath.ListSeparator) + os.Getenv("PATH")
}
