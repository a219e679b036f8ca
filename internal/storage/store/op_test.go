package store

import (
	"go/ast"
	"go/parser"
	"go/token"
	"strconv"
	"testing"

	"weensydb/internal/testutil"
)

// The compiler rejects two rows with the same number.
func TestEveryOperationHasARow(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "op.go", nil, 0)
	testutil.Must(t, err)
	constants := file.Decls[1].(*ast.GenDecl).Specs
	for _, spec := range constants {
		name := spec.(*ast.ValueSpec).Names[0].Name
		number, err := strconv.ParseUint(literal(spec.(*ast.ValueSpec)), 10, 8)
		if err != nil {
			t.Fatalf("%s needs an explicit number", name)
		}
		if !Op(number).Defined() {
			t.Errorf("%s has no row", name)
		}
	}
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
