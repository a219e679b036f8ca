//go:build unix

package setup

import (
	"archive/zip"
	"io/fs"
	"os"
	"testing"
)

// TestBundlesOfRelease installs the bundles of 0.6.0, and then those that this version generates from the same
// description and secrets.
func TestBundlesOfRelease(t *testing.T) {
	fixtures, err := zip.OpenReader("../../../test/compat/testdata/6a2167a0.zip")
	must(t, err)
	defer fixtures.Close()
	files, err := fs.Sub(fixtures, "setup")
	must(t, err)
	for _, name := range []string{"db1", "app", "ops"} {
		t.Run(name, func(t *testing.T) {
			h, s := newHost(t, name), newSite(t)
			must(t, os.CopyFS(s.path("."), files))
			released := s.bundle(name)
			h.install(released, consent{})
			for _, f := range released.Files {
				wantEqual(t, f.Path, h.text(f.Path), f.content)
			}
			s.now = released.Generated
			h.update(s, s.read("cluster.toml"))
		})
	}
}
