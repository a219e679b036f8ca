package repository

import (
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
)

// cores are the packages whose functions give the same for the same, for ever: see
// package machine.
var cores = []string{
	"machine", "internal/base/binread", "internal/cluster/founding",
	"internal/storage/lock", "internal/storage/recordkind",
	"internal/protocols/byzantine", "internal/protocols/clock", "internal/protocols/commit",
	"internal/protocols/election", "internal/protocols/mutex",
	"internal/lab/models/clocks", "internal/lab/models/faulty", "internal/lab/models/generals",
	"internal/lab/models/mailbox", "internal/lab/models/network", "internal/lab/models/pages",
	"internal/lab/models/paxos", "internal/lab/models/rpc", "internal/lab/models/textbook",
}

// pure are the packages of the standard library that bring nothing from outside, but for
// the functions below. Cores import these, and each other.
var pure = []string{
	"bytes", "cmp", "container/heap", "container/list", "crypto/ed25519", "crypto/sha256", "encoding/binary", "encoding/json", "errors", "hash/crc32", "iter", "maps",
	"math", "math/bits", "slices", "strconv", "strings", "time", "unicode", "unicode/utf8", "unsafe",
}

// clocks are the functions that read one or wait for one.
var clocks = []string{
	"time.Now", "time.Since", "time.Until", "time.Sleep", "time.After", "time.AfterFunc", "time.Tick", "time.NewTicker", "time.NewTimer",
}

// TestPurity reads the source of every core.
func TestPurity(t *testing.T) {
	t.Parallel()
	for _, dir := range cores {
		for _, fault := range checkPurity(repository, dir) {
			t.Error(fault)
		}
	}
}

// TestPurityCatches has a line of each kind that a core must not have, beside one
// that it may.
func TestPurityCatches(t *testing.T) {
	for _, c := range []struct{ imports, line, fault string }{
		{"", `_ = len(set)`, ""},
		{"", `go f()`, "a goroutine"},
		{"", `_ = make(chan int)`, "a channel"},
		{"", `var c interface{ C() <-chan int }; _ = c`, "a channel"},
		{"", `select {}`, "a select"},
		{"", `for range set { }`, "the order of a map"},
		{"", `for range []int{} { }`, ""},
		{"", "}\nfunc each[M ~map[int]int](m M) { for range m { }", "the order of a map"},
		{"maps", `_ = maps.Clone(set)`, ""},
		{"maps", `for range maps.Keys(set) { }`, "the order of a map"},
		{"maps slices", `_ = slices.Sorted(maps.Keys(set))`, ""},
		{"maps slices", `_ = slices.Collect(maps.Values(set))`, "the order of a map"},
		{"time", `_ = time.Second`, ""},
		{"time", `_ = time.Now()`, "time.Now"},
		{"time", `_ = time.After`, "time.After"},
		{"other=time", `_ = other.Now()`, "time.Now"},
		{"other=maps", `for range other.Keys(set) { }`, "the order of a map"},
		{"log", `log.Print()`, "imports log"},
		{"math/rand/v2", `_ = rand.Int()`, "math/rand/v2"},
		{"os", `_ = os.Args`, "imports os"},
		{"sync", `_ = sync.Mutex{}`, "imports sync"},
		{"", `_ = global`, ""},
		{"", `global := 1; global++`, ""},
		{"", `global = 1`, "global changes"},
		{"", `global++`, "global changes"},
		{"", `set[1] = 1`, "set changes"},
		{"", `delete(set, 1)`, "set changes"},
		{"", `list[0].n = 1`, "list changes"},
		{"", `for global = range 3 { }`, "global changes"},
		{"", `p := &global; *p = 1`, "global changes"},
		{"", `list[0].grow()`, "list changes"},
		{"", `_ = list[0].size()`, ""},
	} {
		source := "package a\n"
		for i := range strings.FieldsSeq(c.imports) {
			name, full, renamed := strings.Cut(i, "=")
			if !renamed {
				name, full = "", i
			}
			source += "import " + name + strconv.Quote(full) + "\n"
		}
		source += `type t struct{ n int }
func (t *t) grow() { t.n++ }
func (t t) size() int { return t.n }
var ( global int; set = map[int]int{}; list = make([]t, 1) )
func f() { ` + c.line + " }\n"
		t.Run(c.line, func(t *testing.T) {
			wantFault(t, checkPurity(fstest.MapFS{"a/a.go": {Data: []byte(source)}}, "a"), c.fault)
		})
	}
}

// purity reads one package.
type purity struct {
	files  *token.FileSet
	source []*ast.File
	info   types.Info
	sorted map[ast.Node]bool // what is sorted at once, so that its order does not matter
	faults []string
}

// standard has the types of the standard library.
var standard = importer.ForCompiler(token.NewFileSet(), "gc", func(name string) (io.ReadCloser, error) {
	files, err := exportFiles()
	if err != nil {
		return nil, err
	}
	if files[name] == "" {
		return nil, fmt.Errorf("%s is not among the pure packages", name)
	}
	return os.Open(files[name])
})

// exportFiles locates the compiled packages that the cores and their mutants import, with one go
// command. importer.Default would start one for each.
var exportFiles = sync.OnceValues(func() (map[string]string, error) {
	args := []string{"list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}", "log", "math/rand/v2", "os", "sync"}
	out, err := exec.Command("go", append(args, pure...)...).Output()
	files := map[string]string{}
	for line := range strings.Lines(string(out)) {
		name, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[name] = file
	}
	return files, err
})

// importFrom imports packages of a tree, which are below weensydb, and standard ones.
type importFrom struct {
	tree  fs.FS
	known map[string]*types.Package
}

func (from importFrom) Import(name string) (*types.Package, error) {
	dir, ours := strings.CutPrefix(name, "weensydb/")
	if !ours {
		return standard.Import(name)
	}
	var err error
	if from.known[dir] == nil {
		from.known[dir], err = newPurity().check(from, dir)
	}
	return from.known[dir], err
}

// checkPurity returns what the functions of a package could do differently for the
// same arguments.
func checkPurity(tree fs.FS, dir string) []string {
	p := newPurity()
	if _, err := p.check(importFrom{tree, map[string]*types.Package{}}, dir); err != nil {
		return []string{err.Error()}
	}
	for _, file := range p.source {
		ast.Inspect(file, p.look)
	}
	return p.faults
}

func newPurity() *purity {
	return &purity{files: token.NewFileSet(), sorted: map[ast.Node]bool{}, info: types.Info{
		Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{}, Selections: map[*ast.SelectorExpr]*types.Selection{},
	}}
}

// check reads a package, and finds the type of everything in it.
func (p *purity) check(from importFrom, dir string) (*types.Package, error) {
	names, err := fs.Glob(from.tree, dir+"/*.go")
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(p.files, name, mustRead(from.tree, name), parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		p.source = append(p.source, file)
	}
	if len(p.source) == 0 {
		return nil, fmt.Errorf("%s: no Go files", dir)
	}
	config := types.Config{Importer: from}
	return config.Check(dir, p.files, p.source, &p.info)
}

func (p *purity) fault(at ast.Node, what string) {
	p.faults = append(p.faults, fmt.Sprintf("%v: %s", p.files.Position(at.Pos()), what))
}

// look finds what is impure by itself.
func (p *purity) look(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.ImportSpec:
		name, _ := strconv.Unquote(n.Path.Value)
		if !slices.Contains(pure, name) && !slices.Contains(cores, strings.TrimPrefix(name, "weensydb/")) {
			p.fault(n, "it imports "+name)
		}
	case *ast.GoStmt:
		p.fault(n, "a goroutine")
	case *ast.SelectStmt:
		p.fault(n, "a select")
	case *ast.ChanType:
		p.fault(n, "a channel")
	case *ast.RangeStmt:
		switch p.info.TypeOf(n.X).Underlying().(type) {
		case *types.Map, *types.Interface: // a type parameter, which can be a map
			p.fault(n, "the order of a map is random")
		}
		p.changes(n.Key)
		p.changes(n.Value)
	case *ast.AssignStmt:
		for _, left := range n.Lhs {
			p.changes(left)
		}
	case *ast.IncDecStmt:
		p.changes(n.X)
	case *ast.UnaryExpr:
		if n.Op == token.AND {
			p.changes(n.X)
		}
	case *ast.CallExpr:
		p.call(n)
	case *ast.SelectorExpr:
		p.selector(n)
	}
	return true
}

func (p *purity) call(n *ast.CallExpr) {
	switch f := n.Fun.(type) {
	case *ast.Ident:
		if f.Name == "delete" || f.Name == "clear" || f.Name == "copy" {
			p.changes(n.Args[0])
		}
	case *ast.SelectorExpr:
		if strings.HasPrefix(p.name(f), "slices.Sorted") {
			if inner, ok := n.Args[0].(*ast.CallExpr); ok {
				p.sorted[inner.Fun] = true
			}
		}
	}
}

// name returns the full name of a function of another package, whatever that is called here.
func (p *purity) name(n *ast.SelectorExpr) string {
	if f, ok := p.info.Uses[n.Sel].(*types.Func); ok {
		return f.FullName()
	}
	return ""
}

// selector finds functions of other packages, and methods that change their receiver.
func (p *purity) selector(n *ast.SelectorExpr) {
	if s := p.info.Selections[n]; s != nil {
		if f, ok := s.Obj().(*types.Func); ok && s.Kind() == types.MethodVal {
			if _, ok := f.Signature().Recv().Type().(*types.Pointer); ok {
				p.changes(n.X)
			}
		}
		return
	}
	switch name := p.name(n); {
	case slices.Contains(clocks, name):
		p.fault(n, name+" asks a clock")
	case slices.Contains([]string{"maps.Keys", "maps.Values", "maps.All"}, name) && !p.sorted[n]:
		p.fault(n, "the order of a map is random")
	}
}

// changes refuses an expression that leads to a variable of the package.
func (p *purity) changes(x ast.Expr) {
	for {
		switch e := x.(type) {
		case *ast.Ident:
			if v, ok := p.info.Uses[e].(*types.Var); ok && v.Parent() == v.Pkg().Scope() {
				p.fault(e, e.Name+" changes, and is there for all")
			}
			return
		case *ast.SelectorExpr:
			x = e.X
		case *ast.IndexExpr:
			x = e.X
		case *ast.ParenExpr:
			x = e.X
		case *ast.StarExpr:
			x = e.X
		default:
			return
		}
	}
}
