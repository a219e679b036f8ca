package course

import (
	"go/parser"
	"go/token"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestLessons(t *testing.T) {
	if n := len(Chapters()); n != 5 {
		t.Errorf("%d chapters", n)
	}
	for _, l := range Lessons() {
		if FindLesson(l.ID) != l || slices.Contains([]string{l.ID, l.Title, l.Question, l.Explanation}, "") {
			t.Errorf("%s is incomplete, or its ID is taken", l.Number)
		}
		wrong := slices.DeleteFunc(slices.Clone(l.Choices), func(c Choice) bool { return c.Right })
		if len(wrong) == 0 || len(wrong) != len(l.Choices)-1 {
			t.Errorf("%s: %d of %d choices are wrong", l.ID, len(wrong), len(l.Choices))
		}
	}
}

// TestExcerpts checks that each excerpt is one whole declaration, at its line of the real file.
func TestExcerpts(t *testing.T) {
	for _, l := range Lessons() {
		excerpts, err := l.Excerpts()
		if len(excerpts) == 0 {
			t.Errorf("%s has no source: %v", l.ID, err)
		}
		for _, e := range excerpts {
			content, err := os.ReadFile("../../../" + e.Path)
			if err != nil {
				t.Fatal(err)
			}
			if rest := strings.SplitN(string(content), "\n", e.Line)[e.Line-1]; !strings.HasPrefix(rest, e.Text+"\n") {
				t.Errorf("%s:%d is not\n%s", e.Path, e.Line, e.Text)
			}
			file, err := parser.ParseFile(token.NewFileSet(), "", "package p\n"+e.Text, 0)
			if strings.HasSuffix(e.Path, ".go") && (err != nil || len(file.Decls) != 1) {
				t.Errorf("%s:%d is not one declaration: %v", e.Path, e.Line, err)
			}
		}
	}
	for _, reference := range []string{"commit/worker.go Worker.vot", "commit/worker.go vote", "commit/worker.go Coordinator.Step", "commit/none.go f", "db.go Open"} {
		if got, err := (&Lesson{Source: []string{reference}}).Excerpts(); err == nil {
			t.Errorf("%s: found %v", reference, got)
		}
	}
}

func TestTerms(t *testing.T) {
	taken := map[string]bool{}
	for _, term := range Terms() {
		if !strings.HasSuffix(term.Definition, ".") || strings.Count(term.Definition, ". ") > 1 {
			t.Errorf("%s: the definition is not one or two sentences", term.Names[0])
		}
		for _, name := range term.Names {
			if taken[key(name)] {
				t.Errorf("%s is listed twice", name)
			}
			taken[key(name)] = true
		}
		if Lookup(strings.ToUpper(term.Names[0])) != term {
			t.Errorf("%s is not found", term.Names[0])
		}
	}
}

func TestSearch(t *testing.T) {
	for query, want := range map[string]string{
		"2pc": "two-phase commit", "Two Phase Commit protocol": "two-phase commit", "vote_req": "VOTE-REQ", "toctou": "TOCTTOU",
		"marshaling": "marshalling", "serialisation": "marshalling", "micro-kernels": "microkernel", "csma cd": "CSMA/CD",
		"the General’s Paradox": "two generals", "mutexes": "mutex", "nat": "NAT", "idl": "IDL", "tcp socket": "TCP",
		"philos": "dining philosophers", "dijkstra": "dining philosophers", // part of a name, and of a definition
		"paxso": "Paxos", "tpc": "TCP", "semafore": "semaphore", "microkernal": "microkernel", "dedlock": "deadlock",
		"banana": "", "xyz": "", "pizza": "", "kubernetes": "", "hello": "", "?": "", "\xff": "", strings.Repeat("a ", maxQuery): "",
	} {
		got := ""
		if found := Search(query); len(found) > 0 {
			got = found[0].Names[0]
		}
		if got != want {
			t.Errorf("%.40q finds %q, want %q", query, got, want)
		}
	}
	if n := len(Search("")); n != len(Terms()) {
		t.Errorf("an empty query finds %d terms", n)
	}
}
