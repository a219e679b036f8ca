package repository

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
)

// why maps an import path to the reason for it.
type why map[string]string

// A room is a folder of Go files, and what it may import. The standard library
// goes without saying, but for what never names.
type room struct {
	imports why // by the code
	tests   why // by the test files, beyond what the code imports and the room itself
	never   why // standard packages that would break what the room promises
}

// rooms is the table of who may import whom. Imports run downwards only. An
// import that is missing here fails, and so does an entry that nothing uses.
var rooms = func() map[string]room {
	all := maps.Clone(libraryImports)
	maps.Copy(all, clusterImports)
	maps.Copy(all, commandImports)
	maps.Copy(all, labImports)
	maps.Copy(all, rpcImports)
	maps.Copy(all, toolImports)
	return all
}()

// checkImports compares every Go file below tree, whatever its build
// constraints, with table.
func checkImports(tree fs.FS, table map[string]room) []string {
	var faults []string
	used := map[string]bool{} // "room import" and "room import (test)" pairs seen
	for _, name := range goFiles(tree) {
		dir := path.Dir(name)
		isTest := strings.HasSuffix(name, "_test.go")
		r, ok := table[dir]
		if !ok {
			faults = append(faults, fmt.Sprintf("%s: the table has no room %q", name, dir))
			continue
		}
		for _, imported := range importsOf(tree, name) {
			switch _, byCode := r.imports[imported]; {
			case !isTest && r.never[imported] != "":
				faults = append(faults, fmt.Sprintf("%s: imports %s, but %s", name, imported, r.never[imported]))
			case isStandard(imported), isTest && strings.HasPrefix(imported, "weensydb/internal/testutil"):
			case byCode && isTest, isTest && imported == importPath(dir):
			case byCode:
				used[dir+" "+imported] = true
			case isTest && r.tests[imported] != "":
				used[dir+" "+imported+" (test)"] = true
			default:
				faults = append(faults, fmt.Sprintf("%s: imports %s, which the table does not allow", name, imported))
			}
		}
	}
	for dir, r := range table {
		for imported := range r.imports {
			if !used[dir+" "+imported] {
				faults = append(faults, fmt.Sprintf("%s: the table allows %s, which it does not import", dir, imported))
			}
		}
		for imported := range r.tests {
			if !used[dir+" "+imported+" (test)"] {
				faults = append(faults, fmt.Sprintf("%s: the table allows its tests %s, which they do not import", dir, imported))
			}
		}
	}
	slices.Sort(faults)
	return faults
}

func importsOf(tree fs.FS, name string) []string {
	file, err := parser.ParseFile(token.NewFileSet(), name, mustRead(tree, name), parser.ImportsOnly)
	if err != nil {
		panic(err)
	}
	var paths []string
	for _, spec := range file.Imports {
		p, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			panic(err)
		}
		paths = append(paths, p)
	}
	return paths
}

func importPath(dir string) string { return path.Join("weensydb", dir) }

// isStandard holds for paths without a dot in their first element, the rule
// that the go command itself keeps, but for this module's own.
func isStandard(imported string) bool {
	first, _, _ := strings.Cut(imported, "/")
	return first != "weensydb" && !strings.Contains(first, ".")
}

func TestImports(t *testing.T) {
	for _, fault := range checkImports(repository, rooms) {
		t.Error(fault)
	}
}

func TestImportsCatches(t *testing.T) {
	table := map[string]room{
		"high": {imports: why{"weensydb/low": "to stand on"}, tests: why{"example.org/check": "to check with"}},
		"low":  {never: why{"net": "it knows no socket"}},
	}
	sound := map[string]string{
		"high/a.go":      `package high; import "fmt"; import "weensydb/low"`,
		"high/a_test.go": `package high_test; import "weensydb/high"; import "example.org/check"`,
		"low/b.go":       `package low; import "sort"`,
		"low/b_test.go":  `package low; import "net"`,
	}
	for _, c := range []struct{ name, file, source, fault string }{
		{"sound", "", "", ""},
		{"upwards", "low/c.go", `package low; import "weensydb/high"`, "does not allow"},
		{"a library nobody decided on", "low/c.go", `package low; import "github.com/x/y"`, "does not allow"},
		{"behind a build constraint", "low/c.go", "//go:build plan9\n\npackage low; import \"weensydb/high\"", "does not allow"},
		{"a test's library in the code", "high/c.go", `package high; import "example.org/check"`, "does not allow"},
		{"banned", "low/c.go", `package low; import "net"`, "it knows no socket"},
		{"a new room", "utils/c.go", `package utils`, "no room"},
		{"an entry that nothing uses", "high/a.go", `package high`, "which it does not import"},
		{"a test entry that nothing uses", "high/a_test.go", `package high`, "which they do not import"},
	} {
		t.Run(c.name, func(t *testing.T) {
			tree := fstest.MapFS{}
			for name, source := range sound {
				tree[name] = &fstest.MapFile{Data: []byte(source)}
			}
			if c.file != "" {
				tree[c.file] = &fstest.MapFile{Data: []byte(c.source)}
			}
			wantFault(t, checkImports(tree, table), c.fault)
		})
	}
}
