package threads

import (
	"go/ast"
	"go/parser"
	"go/token"
	"testing"
)

// TestOneOperationPerLine checks what stepping through the source relies on: a line has at most
// one operation, and it is in a named function.
func TestOneOperationPerLine(t *testing.T) {
	for _, name := range []string{"buffer", "counter", "locks", "passtheball", "philosophers", "semaphore", "tocttou"} {
		positions := token.NewFileSet()
		file, err := parser.ParseFile(positions, name+".go", nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		var closureEnd token.Pos
		previousLine := 0
		for node := range ast.Preorder(file) {
			if closure, ok := node.(*ast.FuncLit); ok {
				closureEnd = max(closureEnd, closure.End())
			}
			if !isOperation(node) {
				continue
			}
			at := positions.Position(node.Pos())
			if at.Line == previousLine {
				t.Errorf("%v: a second operation on this line", at)
			}
			if node.Pos() < closureEnd {
				t.Errorf("%v: an operation in a closure", at)
			}
			previousLine = at.Line
		}
	}
}

// isOperation reports whether a node is a call of a method of the Thread t, other than Observe.
func isOperation(node ast.Node) bool {
	call, ok := node.(*ast.CallExpr)
	if !ok {
		return false
	}
	method, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	receiver, ok := method.X.(*ast.Ident)
	return ok && receiver.Name == "t" && method.Sel.Name != "Observe"
}
