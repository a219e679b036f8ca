package storeop

import (
	"go/ast"
	"go/parser"
	"go/token"
	"strconv"
	"testing"
)

// constants returns the names of the constants of store.Op, indexed by their numbers.
func constants(t *testing.T) (names [256]string) {
	file, err := parser.ParseFile(token.NewFileSet(), "../store/op.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	for node := range ast.Preorder(file) {
		spec, ok := node.(*ast.ValueSpec)
		if !ok {
			continue
		}
		name := spec.Names[0].Name
		number, err := strconv.ParseUint(literal(spec), 10, 8)
		if err != nil {
			t.Fatalf("store.%s needs an explicit number", name)
		}
		if names[number] != "" {
			t.Errorf("store.%s and store.%s have the same number", name, names[number])
		}
		names[number] = name
	}
	return names
}

// literal returns the value of a constant if that is a literal, or else "".
func literal(spec *ast.ValueSpec) string {
	if len(spec.Values) == 1 {
		if value, ok := spec.Values[0].(*ast.BasicLit); ok {
			return value.Value
		}
	}
	return ""
}

func TestEveryOperationHasARow(t *testing.T) {
	for number, name := range constants(t) {
		row := Of(uint8(number))
		if row.Name != name || row.Defined() != (name != "") {
			t.Errorf("operation %d is %q in package store, but its row is %+v", number, name, *row)
		}
	}
}
