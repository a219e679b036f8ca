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
	if n := len(Chapters()); n != 6 {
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
	for _, reference := range []string{"internal/protocols/commit/worker.go Worker.vot", "internal/protocols/commit/worker.go vote", "internal/protocols/commit/worker.go Coordinator.Step", "commit/none.go f", "db.go Open"} {
		if got, err := (&Lesson{Source: []string{reference}}).Excerpts(); err == nil {
			t.Errorf("%s: found %v", reference, got)
		}
	}
}
