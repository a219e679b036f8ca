package repository

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// layers lists the groups of packages from top to bottom. A package may import its own group and those of lower rows.
// A group is a list of directories, with all that is below them. "." is only the root package. Test files are exempt.
var layers = [][]string{
	{"test bench deploy internal/testutil"},
	{"cmd internal/cli"},
	{"internal/lab"},
	{"examples"},
	{"httpserver"},
	{".", "naming", "commit", "dsm", "peer", "sim trace"},
	{"internal/node"},
	{"internal/archive"},
	{"internal/cluster"},
	{"internal/server", "internal/engine", "internal/proxy"},
	{"internal/backend", "internal/clients client api", "internal/protocols machine"},
	{"internal/storage", "internal/wire"},
	{"internal/base"},
}

// groupOf returns the group of a package and its row in layers. The row is -1 if the package is in no group.
func groupOf(dir string) (group string, row int) {
	for row, groups := range layers {
		for _, group := range groups {
			for member := range strings.FieldsSeq(group) {
				if dir == member || strings.HasPrefix(dir, member+"/") {
					return group, row
				}
			}
		}
	}
	return "", -1
}

// An importGraph maps the directory of each package to the import paths of its files.
type importGraph map[string][]string

// readImports reads the files that are not tests, whatever their build constraints.
func readImports(t *testing.T, tree fs.FS) importGraph {
	graph := importGraph{}
	for _, name := range goFiles(tree) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, mustRead(tree, name), parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		dir := path.Dir(name)
		imports := graph[dir]
		for _, spec := range file.Imports {
			imports = append(imports, strings.Trim(spec.Path.Value, `"`))
		}
		slices.Sort(imports)
		graph[dir] = slices.Compact(imports)
	}
	return graph
}

// directoryOf returns the directory of an imported package, if that is in this repository.
func directoryOf(importPath string) (dir string, local bool) {
	if importPath == "weensydb" {
		return ".", true
	}
	return strings.CutPrefix(importPath, "weensydb/")
}

func checkLayers(graph importGraph) (faults []string) {
	for _, from := range slices.Sorted(maps.Keys(graph)) {
		fromGroup, fromRow := groupOf(from)
		if fromRow < 0 {
			faults = append(faults, from+" is in no layer")
			continue
		}
		for _, importPath := range graph[from] {
			to, local := directoryOf(importPath)
			if !local {
				continue
			}
			toGroup, toRow := groupOf(to)
			if toGroup != fromGroup && toRow <= fromRow {
				faults = append(faults, fmt.Sprintf("%s imports %s, which is not in a lower layer", from, to))
			}
		}
	}
	return faults
}

func TestLayers(t *testing.T) { wantFault(t, checkLayers(readImports(t, repository)), "") }

func TestLayersCatches(t *testing.T) {
	const upwards = "not in a lower layer"
	for _, c := range []struct{ file, imported, fault string }{
		{"internal/engine/a.go", "weensydb/internal/backend", ""},
		{"internal/engine/a.go", "weensydb/internal/engine/keyqueue", ""},
		{"internal/engine/a.go", "example.org/weensydb/internal/cli", ""},
		{"internal/engine/a_test.go", "weensydb/internal/cli", ""},
		{"internal/clients/registry/a.go", "weensydb/client", ""},
		{"internal/engine/a.go", "weensydb/internal/cluster", upwards},
		{"internal/engine/keyqueue/a.go", "weensydb/internal/server", upwards},
		{"internal/node/httpapi/a.go", "weensydb", upwards},
		{"internal/server/a.go", "weensydb/internal/testutil", upwards},
		{"internal/wire/a.go", "weensydb/internal/storage/store", upwards},
		{"trace/a.go", "weensydb/internal/lab/live", upwards},
		{"a.go", "weensydb/sim", upwards},
		{"internal/servers/a.go", "os", "in no layer"},
	} {
		source := fmt.Sprintf("//go:build plan9\n\npackage a; import %q", c.imported)
		tree := fstest.MapFS{c.file: {Data: []byte(source)}}
		wantFault(t, checkLayers(readImports(t, tree)), c.fault)
	}
}

// TestCoreIsSelfContained keeps I/O and other sources of nondeterminism out of the packages that replay, fuzzers and
// simulations depend on.
func TestCoreIsSelfContained(t *testing.T) {
	graph := readImports(t, repository)
	for dir, forbidden := range map[string]string{
		"internal/storage/store":  "net os math/rand math/rand/v2",
		"internal/storage/wal":    "net",
		"internal/wire":           "net os time sync",
		"internal/base/lockcheck": "net os",
		"sim":                     "net os",
	} {
		if len(graph[dir]) == 0 {
			t.Errorf("%s is not a package", dir)
		}
		for name := range strings.FieldsSeq(forbidden) {
			if slices.Contains(graph[dir], name) {
				t.Errorf("%s imports %s", dir, name)
			}
		}
	}
}
