package repository

import (
	"fmt"
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

// documentedTypes returns the exported types of the package in dir, by name.
func documentedTypes(t *testing.T, tree fs.FS, dir string) map[string]*doc.Type {
	positions := token.NewFileSet()
	var files []*ast.File
	names, _ := fs.Glob(tree, path.Join(dir, "*.go"))
	for _, name := range names {
		file, err := parser.ParseFile(positions, name, mustRead(tree, name), parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	p, err := doc.NewFromFiles(positions, files, dir)
	if err != nil {
		t.Fatal(err)
	}
	byName := map[string]*doc.Type{}
	for _, declared := range p.Types {
		byName[declared.Name] = declared
	}
	return byName
}

// checkAliases finds the root package's aliases of client types whose comment lacks a link to
// that type, or the name of one of its methods. go doc shows neither for an alias.
func checkAliases(t *testing.T, tree fs.FS) (faults []string) {
	targets := documentedTypes(t, tree, "client")
	for name, alias := range documentedTypes(t, tree, ".") {
		spec := alias.Decl.Specs[0].(*ast.TypeSpec)
		selector, ok := spec.Type.(*ast.SelectorExpr)
		if !ok || !spec.Assign.IsValid() || fmt.Sprint(selector.X) != "client" {
			continue
		}
		if link := "[client." + selector.Sel.Name + "]"; !strings.Contains(alias.Doc, link) {
			faults = append(faults, fmt.Sprintf("the comment of %s does not link to %s", name, link))
		}
		for _, method := range targets[selector.Sel.Name].Methods {
			if !regexp.MustCompile(`\b` + method.Name + `\b`).MatchString(alias.Doc) {
				faults = append(faults, fmt.Sprintf("the comment of %s does not name the method %s", name, method.Name))
			}
		}
	}
	return faults
}

func TestAliasesLeadToMethods(t *testing.T) {
	t.Parallel()
	wantFault(t, checkAliases(t, repository), "")
	for comment, fault := range map[string]string{
		"Call Lock or TryLock; see [client.Mutex].": "",
		"Call Lock or TryLock.":                     "does not link",
		"Call TryLock; see [client.Mutex].":         "the method Lock",
	} {
		wantFault(t, checkAliases(t, fstest.MapFS{
			"a.go":        {Data: []byte("package weensydb\n\n// " + comment + "\ntype Mutex = client.Mutex")},
			"client/a.go": {Data: []byte("package client; type Mutex int; func (*Mutex) Lock() {}; func (*Mutex) TryLock() {}")},
		}), fault)
	}
}
