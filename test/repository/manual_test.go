package repository

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

// maxManualWords limits README.md and docs/*.md together, counted as by wc -w.
const maxManualWords = 46_000

const maxReadmeWords = 999

// linkToDev matches a link to the developers' pages.
var linkToDev = regexp.MustCompile(`\]\((docs/)?dev/`)

// checkManual checks the manual's length, that it sends no reader to docs/dev, and that its index links to every page,
// except those that only keep an old path working.
func checkManual(tree fs.FS, maxWords int) (faults []string) {
	const index = "docs/README.md"
	pages, err := fs.Glob(tree, "docs/*.md")
	if err != nil {
		panic(err)
	}
	words := len(strings.Fields(string(mustRead(tree, "README.md"))))
	if words > maxReadmeWords {
		faults = append(faults, fmt.Sprintf("README.md has %d words, more than %d", words, maxReadmeWords))
	}
	for _, page := range append(pages, "README.md") {
		if linkToDev.Match(mustRead(tree, page)) {
			faults = append(faults, page+" links to docs/dev")
		}
	}
	for _, page := range pages {
		words += len(strings.Fields(string(mustRead(tree, page))))
		if page != index && !strings.Contains(string(mustRead(tree, index)), "]("+path.Base(page)+")") {
			faults = append(faults, fmt.Sprintf("%s does not link to %s", index, page))
		}
	}
	if words > maxWords {
		faults = append(faults, fmt.Sprintf("the manual has %d words, more than %d", words, maxWords))
	}
	return faults
}

func TestManual(t *testing.T) {
	wantFault(t, checkManual(repository, maxManualWords), "")
}

func TestManualCatches(t *testing.T) {
	for _, c := range []struct{ index, fault string }{
		{"[A](a.md)", ""},
		{"[A](a.md) more", "3 words"},
		{"[A](data.md)", "does not link to docs/a.md"},
		{"[A](a.md)[B](dev/b.md)", "docs/README.md links to docs/dev"},
	} {
		tree := fstest.MapFS{
			"README.md":      {Data: []byte("one")},
			"docs/README.md": {Data: []byte(c.index)},
			"docs/a.md":      {},
			"docs/dev/b.md":  {Data: []byte("not counted")},
		}
		wantFault(t, checkManual(tree, 2), c.fault)
	}
	long := fstest.MapFS{"README.md": {Data: []byte(strings.Repeat("word ", 1000))}}
	wantFault(t, checkManual(long, maxManualWords), "README.md has 1000 words")
}
