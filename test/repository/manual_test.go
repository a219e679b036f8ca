package repository

import (
	"fmt"
	"io/fs"
	"path"
	"strings"
	"testing"
	"testing/fstest"
)

// maxManualWords limits README.md and docs/*.md together, counted as by wc -w. A page that grows
// must make room: cut repetition, or move details to docs/dev or a doc comment.
const maxManualWords = 43_900

// checkManual checks the manual's length, and that its index links to every page.
func checkManual(tree fs.FS, maxWords int) (faults []string) {
	const index = "docs/README.md"
	pages, err := fs.Glob(tree, "docs/*.md")
	if err != nil {
		panic(err)
	}
	words := len(strings.Fields(string(mustRead(tree, "README.md"))))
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
		{"[A](a.md) more", "5 words"},
		{"[A](data.md)", "does not link to docs/a.md"},
	} {
		tree := fstest.MapFS{
			"README.md":      {Data: []byte("one")},
			"docs/README.md": {Data: []byte(c.index)},
			"docs/a.md":      {Data: []byte("two\nthree")},
			"docs/dev/b.md":  {Data: []byte("not counted")},
		}
		wantFault(t, checkManual(tree, 4), c.fault)
	}
}
