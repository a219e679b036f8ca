package main

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
)

// A file is one entry of a package.
type file struct {
	name   string // in the package, with slashes
	source string // on this machine
	mode   fs.FileMode
}

// profile guides the compiler's optimization; bench/profile.sh writes it. As cmd/weensydb/default.pgo
// it would apply to every build, and make the tests compile all packages twice.
const profile = "deploy/release.pgo"

// compile builds the program for t in a subdirectory of work, unless it is already there.
// The result does not depend on the location of the source.
func (r *release) compile(t target, work string) (file, error) {
	name := "weensydb"
	if t.os == "windows" {
		name += ".exe"
	}
	program := file{name, filepath.Join(work, t.os+"_"+t.arch, name), 0o755}
	if _, err := os.Stat(program.source); err == nil {
		return program, nil
	}
	cmd := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-pgo="+profile,
		"-ldflags=-s -w -X weensydb/internal/base/version.stamp="+r.version, "-o", program.source, "./cmd/weensydb")
	cmd.Dir = r.source
	// An empty GOFLAGS would not override the user's "go env -w".
	cmd.Env = append(os.Environ(), "GOOS="+t.os, "GOARCH="+t.arch, "CGO_ENABLED=0",
		"GOAMD64=v1", "GOARM64=v8.0", "GOFLAGS=-mod=readonly", "GOWORK=off")
	if out, err := cmd.CombinedOutput(); err != nil {
		return file{}, fmt.Errorf("go build for %s: %w\n%s", t, err, out)
	}
	return program, nil
}
