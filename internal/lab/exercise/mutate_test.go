package exercise

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"slices"
	"strings"
	"testing"
)

// A mutator rewrites a Go solution so that one program contains all its mutants. Its argument is the
// index of the mutant to run. The mutants are these:
//
//   - Each condition, and each operand of && and ||, is true, false or negated.
//   - Each comparison of integers has another boundary: < for <=, <= and >= for ==, and so on.
//   - Each call of Persist, or of a method that calls it, logs nothing.
//   - Each call of Persist omits one field of its record.
type mutator struct {
	source   string
	files    *token.FileSet
	types    types.Info
	logging  map[string]bool // the methods that write to the log
	fields   []string        // of a record
	function string          // that is being rewritten
	names    []string        // of the mutants
}

// mutantSupport is a further file of the rewritten solution.
const mutantSupport = `package main

import ("encoding/json"; "os"; "strconv")

var mutant, _ = strconv.Atoi(os.Args[1])

func is(m int) bool { return mutant == m }

// logs calls write. Mutant first drops its records, and each of the next omits a field.
func (n *Node) logs(write func(), first int, fields ...string) {
	before := len(n.effects.Persist)
	write()
	if is(first) {
		n.effects.Persist = n.effects.Persist[:before]
	}
	for i, field := range fields {
		if is(first + 1 + i) {
			var record map[string]json.RawMessage
			json.Unmarshal(n.effects.Persist[before], &record)
			delete(record, field)
			n.effects.Persist[before] = toJSON(record)
		}
	}
}
`

// mutateGo returns the rewritten source of a solution, and the names of its mutants.
func mutateGo(t *testing.T, file string) (string, []string) {
	source, err := os.ReadFile(file)
	check(t, err)
	m := mutator{source: string(source), files: token.NewFileSet(), logging: map[string]bool{"Persist": true}}
	solution, err := parser.ParseFile(m.files, file, nil, 0)
	check(t, err)
	support, err := parser.ParseFile(m.files, "_skeletons/node.go", nil, 0)
	check(t, err)

	// Imports are not resolved, which is an error, but no comparison depends on them.
	m.types.Types = map[ast.Expr]types.TypeAndValue{}
	config := types.Config{Error: func(error) {}}
	pkg, _ := config.Check("main", m.files, []*ast.File{solution, support}, &m.types)
	if record, ok := pkg.Scope().Lookup("Record").Type().Underlying().(*types.Struct); ok {
		for field := range record.Fields() {
			m.fields = append(m.fields, field.Name())
		}
	}
	for _, declaration := range solution.Decls {
		if f, ok := declaration.(*ast.FuncDecl); ok {
			for n := range ast.Preorder(f) {
				m.logging[f.Name.Name] = m.logging[f.Name.Name] || methodCalled(n) == "Persist"
			}
		}
	}
	return m.rewriteInside(solution), m.names
}

// methodCalled returns the name of the method if n is a statement that calls one.
func methodCalled(n ast.Node) string {
	if statement, ok := n.(*ast.ExprStmt); ok {
		if call, ok := statement.X.(*ast.CallExpr); ok {
			if method, ok := call.Fun.(*ast.SelectorExpr); ok {
				return method.Sel.Name
			}
		}
	}
	return ""
}

func (m *mutator) between(from, to token.Pos) string {
	return m.source[m.files.Position(from).Offset:m.files.Position(to).Offset]
}

func (m *mutator) text(n ast.Node) string { return m.between(n.Pos(), n.End()) }

// add names a mutant, and returns its index.
func (m *mutator) add(n ast.Node, change string) int {
	name := fmt.Sprintf("%s: %s => %s", m.function, m.text(n), change)
	unique := name
	for i := 2; slices.Contains(m.names, unique); i++ {
		unique = fmt.Sprintf("%s (%d)", name, i)
	}
	m.names = append(m.names, unique)
	return len(m.names) - 1
}

// rewriteInside returns the text of a node with its conditions and log writes rewritten.
func (m *mutator) rewriteInside(root ast.Node) string {
	var out strings.Builder
	done := root.Pos()
	replace := func(n ast.Node, text string) {
		out.WriteString(m.between(done, n.Pos()) + text)
		done = n.End()
	}
	conditions := map[ast.Node]bool{}
	ast.Inspect(root, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			m.function = n.Name.Name
		case *ast.IfStmt:
			conditions[n.Cond] = true
		case *ast.ForStmt:
			conditions[n.Cond] = n.Cond != nil
		case *ast.SwitchStmt:
			for _, clause := range n.Body.List {
				for _, e := range clause.(*ast.CaseClause).List {
					conditions[e] = n.Tag == nil
				}
			}
		case *ast.BinaryExpr:
			conditions[n] = n.Op.Precedence() <= token.EQL.Precedence()
		}
		switch {
		case conditions[n]:
			replace(n, m.condition(n.(ast.Expr)))
		case m.logging[methodCalled(n)]:
			replace(n, m.logWrite(n))
		default:
			return true
		}
		return false
	})
	return out.String() + m.between(done, root.End())
}

func (m *mutator) condition(e ast.Expr) string {
	e = ast.Unparen(e)
	forcedTrue, forcedFalse, negated := m.add(e, "true"), m.add(e, "false"), m.add(e, "negated")
	text := m.text(e)
	if binary, ok := e.(*ast.BinaryExpr); ok {
		text = m.binary(binary)
	}
	return fmt.Sprintf("(is(%d) || !is(%d) && is(%d) != (%s))", forcedTrue, forcedFalse, negated, text)
}

func (m *mutator) binary(e *ast.BinaryExpr) string {
	if e.Op == token.LAND || e.Op == token.LOR {
		return m.condition(e.X) + e.Op.String() + m.condition(e.Y)
	}
	text := m.text(e)
	if m.types.TypeOf(e.X) != types.Typ[types.Int] {
		return text
	}
	boundaries := map[string][]string{"<": {"<="}, "<=": {"<"}, ">": {">="}, ">=": {">"}, "==": {"<=", ">="}, "!=": {"<", ">"}}
	for _, operator := range boundaries[e.Op.String()] {
		text = fmt.Sprintf("is(%d) && %s %s %s || !is(%[1]d) && (%[5]s)", m.add(e, operator), m.text(e.X), operator, m.text(e.Y), text)
	}
	return text
}

func (m *mutator) logWrite(statement ast.Node) string {
	arguments := fmt.Sprint(m.add(statement, "not logged"))
	if methodCalled(statement) == "Persist" {
		for _, field := range m.fields {
			m.add(statement, "without "+field)
			arguments += fmt.Sprintf(", %q", field)
		}
	}
	return fmt.Sprintf("n.logs(func() { %s }, %s)", m.text(statement), arguments)
}
