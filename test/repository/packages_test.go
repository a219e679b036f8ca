package repository

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var quoted = regexp.MustCompile("`([^`]+)`")

func quotedNames(text string) (names []string) {
	for _, m := range quoted.FindAllStringSubmatch(text, -1) {
		names = append(names, m[1])
	}
	return names
}

func isWithin(name, parent string) bool { return name == parent || strings.HasPrefix(name, parent+"/") }

// checkPackagePage compares the tables of a page with the import table. Rows of three
// columns list a package's imports. A row of two columns covers its subdirectories.
func checkPackagePage(page string, table map[string]room) (faults []string) {
	actual := map[string]bool{} // directories and libraries
	for dir, r := range table {
		actual[dir] = true
		for _, imports := range []why{r.imports, r.tests} {
			for name := range imports {
				if !isWithin(name, "weensydb") {
					actual[name] = true
				}
			}
		}
	}
	listed := map[string]bool{"cmd/weensydb": true, "internal/cli": true} // in the prose
	for line := range strings.Lines(page) {
		cells := strings.Split(strings.TrimSpace(line), "|")
		if !strings.HasPrefix(line, "| `") {
			continue
		}
		for _, name := range quotedNames(cells[1]) {
			if name == "weensydb" {
				name = "."
			}
			exists := false
			for a := range actual {
				if a == name || len(cells) == 4 && isWithin(a, name) {
					exists, listed[a] = true, true
				}
			}
			if !exists {
				faults = append(faults, fmt.Sprintf("%s is listed, but not used", name))
			} else if want := moduleImports(table[name]); len(cells) == 5 && strings.TrimSpace(cells[3]) != want {
				faults = append(faults, fmt.Sprintf("%s imports: %s", name, want))
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(actual)) {
		if !listed[name] {
			faults = append(faults, name+" is not listed")
		}
	}
	return faults
}

// moduleImports formats the imports of r within this module.
func moduleImports(r room) string {
	var names []string
	for name := range r.imports {
		if isWithin(name, "weensydb") {
			names = append(names, "`"+strings.TrimPrefix(name, "weensydb/")+"`")
		}
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

func TestPackagePage(t *testing.T) {
	for _, fault := range checkPackagePage(string(mustRead(repository, "docs/packages.md")), rooms) {
		t.Error("docs/packages.md:", fault)
	}
}

func TestPackagePageCatches(t *testing.T) {
	table := map[string]room{"a": {imports: why{"weensydb/a/b": "", "example.org/lib/v2": ""}}, "a/b": {}}
	const a, b, lib = "| `a` | x | `a/b` |\n", "| `a/b` | y | |\n", "| `example.org/lib` | z |\n"
	for page, fault := range map[string]string{
		a + b + lib:                   "",
		a + lib:                       "a/b is not listed",
		a + b:                         "example.org/lib/v2 is not listed",
		"| `a` | x | |\n" + b + lib:   "a imports: `a/b`",
		a + b + lib + "| `c` | z |\n": "c is listed, but not used",
	} {
		wantFault(t, checkPackagePage(page, table), fault)
	}
}
