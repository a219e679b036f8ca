package repository

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"net"
	"path"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil/dbtest"
)

var protocolPages = []string{"docs/protocol.md", "docs/memcached.md"}

// TestProtocolExamples plays the examples of the protocol pages, each on an empty
// database.
func TestProtocolExamples(t *testing.T) {
	for _, page := range protocolPages {
		t.Run(path.Base(page), func(t *testing.T) { playProtocolPage(t, page) })
	}
}

func playProtocolPage(t *testing.T, page string) {
	examples := 0
	for _, b := range blocksOf(string(mustRead(repository, page))) {
		if b.lang == "" {
			continue
		}
		examples++
		t.Run(fmt.Sprint("line ", b.line), func(t *testing.T) {
			db := dbtest.Open(t, weensydb.Config{Weensy: []string{"127.0.0.1:0"}, Memcache: []string{"127.0.0.1:0"}, Dir: t.TempDir()})
			p := &player{
				ports: map[string]string{"6162": portOf(t, db.WeensyAddr()), "11211": portOf(t, db.MemcacheAddr())},
			}
			if err := p.play(b); err != nil {
				t.Errorf("%s %v", page, err)
			}
		})
	}
	if examples == 0 {
		t.Errorf("%s has no examples", page)
	}
}

func portOf(t *testing.T, addr string) string {
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// TestProtocolErrors: every error line that the code has is on a protocol page, or among the
// syntax errors of docs/dev/formats.md.
func TestProtocolErrors(t *testing.T) {
	var lines []string
	for _, name := range goFiles(repository) {
		if dir := path.Dir(name); (dir == "internal/wire" || dir == "internal/server") && !strings.HasSuffix(name, "_test.go") {
			lines = append(lines, errorLines(mustRead(repository, name))...)
		}
	}
	if len(lines) < 20 {
		t.Fatalf("found no more error lines in the code than %q", lines)
	}
	pages := mustRead(repository, "docs/dev/formats.md")
	for _, page := range protocolPages {
		pages = append(pages, mustRead(repository, page)...)
	}
	wantFault(t, missingLines(string(pages), lines), "")
}

func TestProtocolErrorsCatches(t *testing.T) {
	lines := errorLines([]byte("package wire\n\nconst (\n\tA = \"ERROR\"\n\tB = \"CLIENT_ERROR b\"\n\tC = \"c\"\n)\n"))
	wantFault(t, missingLines("`ERROR` and `CLIENT_ERROR b`", lines), "")
	wantFault(t, missingLines("`ERROR` and `CLIENT_ERROR bc`", lines), "CLIENT_ERROR b")
}

var errorLine = regexp.MustCompile(`^(ERROR$|(ERROR|CLIENT_ERROR|SERVER_ERROR:?) .|MEMLIMIT_|BADCLASS )`)

// errorLines lists the string literals of a Go file that are error lines.
func errorLines(source []byte) []string {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, 0)
	if err != nil {
		panic(err)
	}
	var lines []string
	ast.Inspect(file, func(n ast.Node) bool {
		if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			line, err := strconv.Unquote(literal.Value)
			if err != nil {
				panic(err)
			}
			if errorLine.MatchString(line) {
				lines = append(lines, line)
			}
		}
		return true
	})
	return lines
}

func missingLines(document string, lines []string) []string {
	var faults []string
	for _, line := range lines {
		if !strings.Contains(document, "`"+line+"`") {
			faults = append(faults, fmt.Sprintf("no protocol page explains %q", line))
		}
	}
	return faults
}
