//go:build unix

package setup

import (
	"archive/zip"
	"io/fs"
	"os"
	"path"
	"slices"
	"testing"

	"weensydb/internal/cli/session"
)

// releasedSite has a description, its secrets and its bundles, as 0.6.0 has generated them.
func releasedSite(t *testing.T) *site { return siteOfCommit(t, "6a2167a0") }

// siteOfCommit is releasedSite for any release since 0.6.0.
func siteOfCommit(t *testing.T, commit string) *site {
	fixtures, err := zip.OpenReader("../../../test/compat/testdata/" + commit + ".zip")
	must(t, err)
	defer fixtures.Close()
	files, err := fs.Sub(fixtures, "setup")
	must(t, err)
	s := newSite(t)
	must(t, os.CopyFS(s.path("."), files))
	s.now = s.bundle("app").Generated
	return s
}

// newReleasedHost returns a machine with a bundle of a release.
func newReleasedHost(t *testing.T, b *bundle) *host {
	h := newHost(t, b.Machine)
	h.install(b, consent{})
	return h
}

// TestBundlesOfRelease replaces the bundles of each release by those that this version generates from the same
// description and secrets.
func TestBundlesOfRelease(t *testing.T) {
	for commit, formats := range map[string]map[string]int{
		"6a2167a0": {"db1": firstFormat, "app": firstFormat, "ops": firstFormat},
		"11e1b9e5": {"db1": proxyFormat, "app": proxyFormat, "ops": proxyFormat},
		"650c6618": {"db1": proxyFormat, "app": socketFormat, "ops": proxyFormat},
	} {
		for name, format := range formats {
			t.Run(commit+"/"+name, func(t *testing.T) {
				s := siteOfCommit(t, commit)
				released := s.bundle(name)
				wantEqual(t, "the format", released.Format, format)
				hasSocket := slices.ContainsFunc(released.Files, func(f file) bool { return path.Ext(f.Path) == ".socket" })
				wantEqual(t, "it has a socket unit", hasSocket, format == socketFormat)
				h := newReleasedHost(t, released)
				for _, f := range released.Files {
					wantEqual(t, f.Path, h.text(f.Path), f.content)
				}
				h.update(s, s.read(descriptionName))
			})
		}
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
