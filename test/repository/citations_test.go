package repository

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

var (
	webAddress = regexp.MustCompile(`\w+://\S+`)
	citation   = regexp.MustCompile(`([\w./-]*\w\.md)\b(?:#([\w-]+))?`)
)

// checkCitations checks the pages and sections that Go comments, alerts and the comments of transcripts
// name. A page is named by its path from the top of the repository; a leading ../ is ignored.
func checkCitations(tree fs.FS) []string {
	var faults []string
	check := func(name, comment string) {
		if !strings.Contains(comment, ".md") { // much faster than the patterns
			return
		}
		for _, found := range citation.FindAllStringSubmatch(webAddress.ReplaceAllString(comment, ""), -1) {
			page, err := fs.ReadFile(tree, strings.TrimLeft(found[1], "./"))
			if err != nil {
				faults = append(faults, fmt.Sprintf("%s cites %s: no such page", name, found[0]))
			} else if found[2] != "" && !anchors(string(page))[found[2]] {
				faults = append(faults, fmt.Sprintf("%s cites %s: no such heading", name, found[0]))
			}
		}
	}
	for _, name := range goFiles(tree) {
		source := string(mustRead(tree, name))
		if !strings.Contains(source, ".md") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.ParseComments)
		if err != nil {
			faults = append(faults, err.Error())
			continue
		}
		for _, group := range file.Comments {
			check(name, group.Text())
		}
	}
	for _, pattern := range []string{"internal/server/testdata/*.txt", "internal/server/testdata/*/*.txt", "deploy/alerts.yml"} {
		names, err := fs.Glob(tree, pattern)
		if err != nil {
			panic(err)
		}
		for _, name := range names {
			for line := range strings.Lines(string(mustRead(tree, name))) {
				if strings.HasPrefix(line, "#") || strings.HasSuffix(name, ".yml") {
					check(name, line)
				}
			}
		}
	}
	return faults
}

func TestCitations(t *testing.T) {
	t.Parallel()
	wantFault(t, checkCitations(repository), "")
}

func TestCitationsCatches(t *testing.T) {
	const transcript = "internal/server/testdata/dialect/a.txt"
	for _, c := range []struct{ file, text, fault string }{
		{"a/a.go", "package a // See ../docs/a.md, docs/a.md#one-two and https://example.org/b.md.\n", ""},
		{"a/a.go", "package a\n\nconst name = \"b.md\"\n", ""},
		{"a/a.go", "package a // See B.md.\n", "B.md: no such page"},
		{"a/a.go", "package a /* (a.md) */\n", "a.md: no such page"},
		{"a/a.go", "package a // See docs/a.md#three.\n", "no such heading"},
		{transcript, "# docs/a.md#one-two: text\n> get b.md\n", ""},
		{"deploy/alerts.yml", "description: See docs/a.md#three\n", "no such heading"},
		{transcript, "# docs/b.md: text\n", "no such page"},
		{transcript, "# docs/a.md#three: text\n", "no such heading"},
	} {
		tree := fstest.MapFS{c.file: {Data: []byte(c.text)}, "docs/a.md": {Data: []byte("# A\n\n## One, two\n")}}
		wantFault(t, checkCitations(tree), c.fault)
	}
}
