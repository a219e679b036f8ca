package repository

import (
	"fmt"
	"io/fs"
	"regexp"
	"testing"
	"testing/fstest"
)

const routingPage = "docs/dev/routing.md"

var functionRow = regexp.MustCompile("(?m)^\\| `(\\w+)\\.(\\w+)` \\| `([\\w/]+\\.go)` \\|")

// checkRoutingPage checks that each method on the path of a routed get is in the file that the page names.
func checkRoutingPage(tree fs.FS) (faults []string) {
	rows := functionRow.FindAllStringSubmatch(string(mustRead(tree, routingPage)), -1)
	if len(rows) == 0 {
		return []string{routingPage + " lists no function"}
	}
	for _, row := range rows {
		receiver, method, file := row[1], row[2], row[3]
		source, _ := fs.ReadFile(tree, file) // a missing file has no declaration either
		declaration := regexp.MustCompile(`(?m)^func \(\w+ \*?` + receiver + `\) ` + method + `\(`)
		if !declaration.Match(source) {
			faults = append(faults, fmt.Sprintf("%s: %s has no method %s.%s", routingPage, file, receiver, method))
		}
	}
	return faults
}

func TestRoutingPage(t *testing.T) { wantFault(t, checkRoutingPage(repository), "") }

func TestRoutingPageCatches(t *testing.T) {
	for _, c := range []struct{ row, fault string }{
		{"| `T.m` | `a.go` | text |", ""},
		{"| `T.n` | `a.go` | text |", "no method T.n"},
		{"| `T.m` | `b.go` | text |", "b.go has no method"},
		{"text", "lists no function"},
	} {
		tree := fstest.MapFS{routingPage: {Data: []byte(c.row)}, "a.go": {Data: []byte("package a\n\nfunc (t *T) m() {}\n")}}
		wantFault(t, checkRoutingPage(tree), c.fault)
	}
}
