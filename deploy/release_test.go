package main

import (
	"archive/zip"
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/base/version"
	"weensydb/internal/testutil"
)

func TestBadArguments(t *testing.T) {
	for args, want := range map[string]string{
		"-version=":               "invalid version",
		"-version=1.2":            `invalid version "1.2": want MAJOR.MINOR.PATCH`,
		"-version=01.2.3":         "invalid version",
		"-version=1.2.3-":         "invalid version",
		"-version=1.2.3 -X a.b=c": "invalid version",
		"-version=1.2.3/../x":     "invalid version",
		"-version=1.2.3\n":        "invalid version",
		"-targets=linux/386":      `unknown target "linux/386": want one or more of linux/amd64,`,
		"-targets=":               "unknown target",
		"1.2.3":                   "use -version",
		"-unknown":                "not defined",
	} {
		if _, err := configure("..", []string{args}, io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", args, err, want)
		}
	}
	if _, err := configure(t.TempDir(), nil, io.Discard); err == nil || !strings.Contains(err.Error(), "source not found") {
		t.Errorf("outside the repository: %v", err)
	}
	t.Setenv("SOURCE_DATE_EPOCH", "yesterday")
	if _, err := configure("..", nil, io.Discard); err == nil || !strings.Contains(err.Error(), "SOURCE_DATE_EPOCH") {
		t.Errorf("with a bad SOURCE_DATE_EPOCH: %v", err)
	}
}

func TestArguments(t *testing.T) {
	r, err := configure("..", []string{"-version=v1.2.3-rc.1+b4"}, io.Discard)
	must(t, err)
	want := []target{{"linux", "amd64"}, {"linux", "arm64"}, {"darwin", "amd64"}, {"darwin", "arm64"}, {"windows", "amd64"}}
	if r.version != "1.2.3-rc.1+b4" || !slices.Equal(r.targets, want) || r.out != filepath.Join(r.source, "dist") {
		t.Errorf("got %+v", r)
	}
}

func TestDefaultVersion(t *testing.T) {
	testutil.NeedTools(t, "git", "sh")
	t.Setenv("SOURCE_DATE_EPOCH", "")
	sh := newShell(t).with("GIT_COMMITTER_DATE=2030-01-02T03:04:05Z")
	const commit = `\+git20300102030405\.[0-9a-f]{7}`
	committed := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	for _, c := range []struct {
		script               string
		released, unreleased string // the suffixes
		time                 time.Time
	}{
		{"true", "", "-dev", earliest},
		{"git init && git commit --allow-empty -m first", "", "-dev" + commit, committed},
		{"touch new", commit + `\.dirty`, "-dev" + commit + `\.dirty`, committed},
	} {
		sh.run(t, c.script)
		for released, suffix := range map[bool]string{true: c.released, false: c.unreleased} {
			got := defaultVersion(sh.dir, released)
			want := regexp.MustCompile("^" + regexp.QuoteMeta(version.Source) + suffix + "$")
			if !want.MatchString(got) || !validVersion.MatchString(got) {
				t.Errorf("after %q, with released = %t: version %q", c.script, released, got)
			}
		}
		if at, err := sourceTime(sh.dir); err != nil || !at.Equal(c.time) {
			t.Errorf("after %q: time %v, %v; want %v", c.script, at, err, c.time)
		}
	}
}

// TestZip covers the Windows archive without compiling for Windows.
func TestZip(t *testing.T) {
	r := &release{source: "..", version: "1.2.3", time: earliest}
	docs, err := r.docs(t.TempDir())
	must(t, err)
	name, content, err := r.archive(target{"windows", "amd64"}, docs)
	if err != nil || name != "weensydb_1.2.3_windows_amd64.zip" {
		t.Fatalf("got %q, %v", name, err)
	}
	archive, err := zip.NewReader(bytes.NewReader(content), int64(len(content)))
	must(t, err)
	for _, name := range []string{"LICENSE", "CHANGELOG.md", "docs/install.md"} {
		want, err := os.ReadFile("../" + name)
		must(t, err)
		if got, err := fs.ReadFile(archive, "weensydb_1.2.3_windows_amd64/"+name); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s differs in the archive: %v", name, err)
		}
	}
	for _, f := range archive.File {
		if !f.Modified.Equal(r.time) {
			t.Errorf("%s has the time %v", f.Name, f.Modified)
		}
	}
}
