package repository

import (
	"fmt"
	"io/fs"
	"path"
	"strings"
	"testing"
	"testing/fstest"
)

// checkManual checks that the manual's index links to every page, except those that only keep an old path working.
func checkManual(tree fs.FS) (faults []string) {
	const index = "docs/README.md"
	pages, err := fs.Glob(tree, "docs/*.md")
	if err != nil {
		panic(err)
	}
	for _, page := range pages {
		moved := strings.HasPrefix(string(mustRead(tree, page)), "This page has moved")
		if page != index && !moved && !strings.Contains(string(mustRead(tree, index)), "]("+path.Base(page)+")") {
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
	} {
		tree := fstest.MapFS{
			"docs/README.md": {Data: []byte(c.index)},
			"docs/a.md":      {},
			"docs/dev/b.md":  {},
			"docs/old.md":    {Data: []byte("This page has moved to [A](a.md).")},
		}
		wantFault(t, checkManual(tree), c.fault)
	}
}
