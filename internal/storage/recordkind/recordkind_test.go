package recordkind

import (
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strings"
	"testing"
)

// constants returns the names of the exported constants of the type Kind in a package, by their numbers.
func constants(t *testing.T, pkg string) map[int64]string {
	paths, err := filepath.Glob("../" + pkg + "/*.go")
	if err != nil {
		t.Fatal(err)
	}
	fset := token.NewFileSet()
	var files []*ast.File
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(fset, path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	// The constants need no imports, so the errors about those do not matter.
	config := types.Config{IgnoreFuncBodies: true, Error: func(error) {}}
	checked, _ := config.Check(pkg, fset, files, nil)
	names := map[int64]string{}
	for _, name := range checked.Scope().Names() {
		c, ok := checked.Scope().Lookup(name).(*types.Const)
		if !ok || !c.Exported() || c.Type().String() != pkg+".Kind" {
			continue
		}
		number, _ := constant.Int64Val(c.Val())
		if names[number] != "" {
			t.Errorf("%s and %s.%s have the same number", names[number], pkg, name)
		}
		names[number] = pkg + "." + name
	}
	return names
}

func TestEveryKindHasARow(t *testing.T) {
	ofStore, ofLock := constants(t, "store"), constants(t, "lock")
	for number, row := range Table {
		inStore, inLock := ofStore[int64(number)], ofLock[int64(number)]
		name := inStore + inLock
		switch {
		case inStore != "" && inLock != "":
			t.Errorf("%s and %s have the same number", inStore, inLock)
		case name == "" && row != Properties{}:
			t.Errorf("row %d has no constant in package store or lock", number)
		case name != "" && (row.Subject == Undefined || row.Name == ""):
			t.Errorf("%s needs row %d in recordkind.Table", name, number)
		case (inLock != "") != (row.Subject == Locks):
			t.Errorf("%s has the wrong subject: exactly the kinds of package lock have Locks", name)
		}
	}
}

// An encoder drops the fields that belong to the other package, and all that follow an Item.
func TestEveryKindHasFieldsThatAreEncoded(t *testing.T) {
	for _, row := range Table {
		encoded := Key | Expiry | Value
		switch {
		case row.Subject == Locks:
			encoded = Names | Number | TTL | ID | Body | Delay | History
		case row.Fields&Item != 0:
			encoded = Item
		}
		if row.Fields&^encoded != 0 {
			t.Errorf("the kind %q has fields that its encoder does not write", row.Name)
		}
	}
}
