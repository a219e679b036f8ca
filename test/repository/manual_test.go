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

// linkToDev matches a link to the developers' pages.
var linkToDev = regexp.MustCompile(`\]\((docs/)?dev/`)

// checkManual checks that the manual sends no reader to docs/dev, and that its index links to every page.
func checkManual(tree fs.FS) (faults []string) {
	const index = "docs/README.md"
	pages, err := fs.Glob(tree, "docs/*.md")
	if err != nil {
		panic(err)
	}
	for _, page := range append(pages, "README.md") {
		if linkToDev.Match(mustRead(tree, page)) {
			faults = append(faults, page+" links to docs/dev")
		}
	}
	for _, page := range pages {
		if page != index && !strings.Contains(string(mustRead(tree, index)), "]("+path.Base(page)+")") {
			faults = append(faults, fmt.Sprintf("%s does not link to %s", index, page))
		}
	}
	return faults
}

func TestManual(t *testing.T) {
	wantFault(t, checkManual(repository), "")
}

func TestManualCatches(t *testing.T) {
	for _, c := range []struct{ index, fault string }{
		{"[A](a.md)", ""},
		{"[A](data.md)", "does not link to docs/a.md"},
		{"[A](a.md)[B](dev/b.md)", "docs/README.md links to docs/dev"},
	} {
		tree := fstest.MapFS{
			"README.md":      {},
			"docs/README.md": {Data: []byte(c.index)},
			"docs/a.md":      {},
			"docs/dev/b.md":  {},
		}
		wantFault(t, checkManual(tree), c.fault)
	}
}
