//go:build unix

package setup

import (
	"archive/zip"
	"io/fs"
	"os"
	"testing"

	"weensydb/internal/cli/session"
)

// releasedSite has a description, its secrets and its bundles, as 0.6.0 has generated them.
func releasedSite(t *testing.T) *site {
	fixtures, err := zip.OpenReader("../../../test/compat/testdata/6a2167a0.zip")
	must(t, err)
	defer fixtures.Close()
	files, err := fs.Sub(fixtures, "setup")
	must(t, err)
	s := newSite(t)
	must(t, os.CopyFS(s.path("."), files))
	s.now = s.bundle("app").Generated
	return s
}

// newReleasedHost returns a machine with a bundle of 0.6.0.
func newReleasedHost(t *testing.T, b *bundle) *host {
	h := newHost(t, b.Machine)
	h.install(b, consent{})
	return h
}

// TestBundlesOfRelease replaces the bundles of 0.6.0 by those that this version generates from the same
// description and secrets.
func TestBundlesOfRelease(t *testing.T) {
	for _, name := range []string{"db1", "app", "ops"} {
		t.Run(name, func(t *testing.T) {
			s := releasedSite(t)
			released := s.bundle(name)
			h := newReleasedHost(t, released)
			for _, f := range released.Files {
				wantEqual(t, f.Path, h.text(f.Path), f.content)
			}
			h.update(s, s.read(descriptionName))
		})
	}
}

func TestProxyReplacesHAProxy(t *testing.T) {
	s := releasedSite(t)
	released := s.bundle("app")
	h := newReleasedHost(t, released)
	h.busyPort = "11212" // by either program

	wantIn(t, h.update(s, s.read(descriptionName)), "app: restarted "+proxyUnit)
	h.wantControls("restart " + proxyUnit)
	wantIn(t, h.units[proxyUnit].command, "weensydb proxy")
	wantEqual(t, haproxyPath, h.text(haproxyPath), "")
	s.renew()
	h.install(s.bundle("app"), consent{})
	h.wantControls("reload-or-restart " + proxyUnit)
}

func TestBundleOfReleaseIsRefused(t *testing.T) {
	command := installCommand{Bundle: releasedSite(t).path("bundles/app")}
	wantError(t, command.Run(new(session.Session)), "run 'weensydb setup generate' with this release")
}
