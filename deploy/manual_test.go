package main

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

// brokenLinks lists the links of the pages in tree that lead to no file in it.
func brokenLinks(t *testing.T, tree fs.FS) (broken []string) {
	t.Helper()
	code, link := regexp.MustCompile("(?ms)^```.*?^```$"), regexp.MustCompile(`\]\(([^)#\s:]+)[#)]`)
	pages := 0
	must(t, fs.WalkDir(tree, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".md" {
			return err
		}
		pages++
		page, err := fs.ReadFile(tree, name)
		for _, m := range link.FindAllStringSubmatch(code.ReplaceAllString(string(page), ""), -1) {
			if _, err := fs.Stat(tree, path.Join(path.Dir(name), m[1])); err != nil {
				broken = append(broken, name+": "+m[1])
			}
		}
		return err
	}))
	if pages == 0 {
		t.Error("there are no pages")
	}
	return broken
}

// TestManualLinks checks the manual of an archive. testDeb checks that of the Debian package.
func TestManualLinks(t *testing.T) {
	r := &release{source: "..", version: "1.2.3", time: earliest}
	docs, err := r.docs(t.TempDir())
	must(t, err)
	_, content, err := r.archive(target{"windows", "amd64"}, docs)
	must(t, err)
	archive, err := zip.NewReader(bytes.NewReader(content), int64(len(content)))
	must(t, err)
	if broken := brokenLinks(t, archive); len(broken) > 0 {
		t.Errorf("links to files that the archive lacks:\n%s", strings.Join(broken, "\n"))
	}

	unchanged := fstest.MapFS{}
	for _, f := range docs {
		data, err := os.ReadFile("../" + f.name)
		must(t, err)
		unchanged[f.name] = &fstest.MapFile{Data: data}
	}
	if len(brokenLinks(t, unchanged)) == 0 {
		t.Error("the check finds no link to the source in the unchanged pages")
	}
}

func TestUnlink(t *testing.T) {
	const kept = "[b](b.md#c) [d](#d) [e](https://example.org/e) `f[g](h)`\n```go\nf[T](x)\n```\n"
	for page, want := range map[string]string{
		kept:                         kept,
		"[the `x` file](../x/y.go)":  "the `x` file (`x/y.go` in the source)",
		"[x/y.md](../x/y.md#z), too": "`x/y.md` (in the source), too",
	} {
		if got := unlink("docs/a.md", page, []string{"docs/a.md", "docs/b.md"}); got != want {
			t.Errorf("%q becomes %q, want %q", page, got, want)
		}
	}
}
