// Command deploy builds the release archives and Debian packages. In the root of the
// repository, run
//
//	go run -C deploy . [-version 1.2.3] [-targets linux/amd64,...] [-out DIR]
//
// It is a module of its own, so that its dependencies are not the database's.
// See docs/install.md.
package main

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

func main() {
	r, err := configure("..", os.Args[1:], os.Stderr)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return
	case err != nil:
		fmt.Fprintln(os.Stderr, "deploy:", err)
		os.Exit(2)
	}
	if err := r.build(os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "deploy:", err)
		os.Exit(1)
	}
}

// build writes all packages and their checksums, and reports its progress. It writes
// nothing unless every target builds.
func (r *release) build(progress io.Writer) error {
	work, err := os.MkdirTemp("", "weensydb-deploy")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	docs, err := r.docs(work)
	if err != nil {
		return err
	}
	packages := map[string][]byte{}
	for _, t := range r.targets {
		fmt.Fprintf(progress, "building %s for %s\n", r.version, t)
		program, err := r.compile(t, work)
		if err != nil {
			return err
		}
		name, content, err := r.archive(t, append([]file{program}, docs...))
		if err != nil {
			return err
		}
		packages[name] = content
		if t.os == "linux" {
			if name, content, err = r.deb(t, program, docs, work); err != nil {
				return err
			}
			packages[name] = content
		}
	}
	if err := write(r.out, packages); err != nil {
		return err
	}
	fmt.Fprintf(progress, "wrote %d packages and SHA256SUMS to %s\n", len(packages), r.out)
	return nil
}

// write stores the packages, and then their checksums in the format of sha256sum.
func write(dir string, packages map[string][]byte) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	var sums bytes.Buffer
	for _, name := range slices.Sorted(maps.Keys(packages)) {
		if err := os.WriteFile(filepath.Join(dir, name), packages[name], 0o644); err != nil {
			return err
		}
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(packages[name]), name)
	}
	return os.WriteFile(filepath.Join(dir, "SHA256SUMS"), sums.Bytes(), 0o644)
}
