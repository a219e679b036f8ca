package course

import (
	"fmt"
	"strings"
	"testing"
)

func TestLocate(t *testing.T) {
	lines := []string{"a sends X", "b receives X", "a sends (Y)", "b receives (Y)"}
	for _, c := range []struct {
		steps []Step
		want  string
	}{
		{[]Step{{At: "sends"}, {At: "sends"}}, "[{0 1} {1 3}]"},
		{[]Step{{}, {At: "b ... (Y)"}, {}}, "[{0 0} {0 4} {4 4}]"},
		{[]Step{{Since: "(Y)", At: "receives"}}, "[{2 4}]"},
		{[]Step{{Since: "(Y)", At: "(Y)"}}, "[{2 3}]"},
		{[]Step{{At: "receives (Y)"}, {At: "receives"}}, `lesson x, step 2: "receives" does not occur after line 4`},
		{[]Step{{Since: "Z", At: "sends"}}, `lesson x, step 1: "Z" does not occur after line 0`},
		{[]Step{{At: "a.sends"}}, `lesson x, step 1: "a.sends" does not occur after line 0`},
	} {
		l := Lesson{ID: "x", Steps: c.steps}
		spans, err := l.Locate(lines)
		got := fmt.Sprint(spans)
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%+v: got %s, want %s", c.steps, got, c.want)
		}
	}
}

func TestSketch(t *testing.T) {
	l := Lesson{
		Picture: Picture{Layout: []string{"a . b", "a . ."}, Draw: []string{"a: key: 1"}},
		Steps: []Step{
			{Draw: []string{"a ~> b: X", "a ~> b: X"}},
			{},
			{Draw: []string{"a -> b: X", "a -x b: X", "a -> b: X", "b crashes", "b starts"}},
		},
	}
	sketch, rows, err := l.Sketch()
	if err != nil {
		t.Fatal(err)
	}
	var events []string
	for _, e := range sketch.Events {
		text := fmt.Sprint(e.Node, " ", e.Kind)
		if e.Message != nil {
			text += fmt.Sprint(" ", e.Message.ID)
		}
		events = append(events, text)
	}
	const want = "[a b] [1 3 3 9] a notify, a send 2, a send 3, b receive 2,  lose 3, a send 6, b receive 6, b crash, b start"
	if got := fmt.Sprint(sketch.Nodes, rows) + " " + strings.Join(events, ", "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}

	for _, line := range []string{"", ": x", "c: x", ". crashes", "a dies", "a -> c: X", "a => b: X", "a -> b X"} {
		l.Picture.Draw = []string{line}
		if _, _, err := l.Sketch(); err == nil {
			t.Errorf("it draws %q", line)
		}
	}
}

func TestFunction(t *testing.T) {
	const path = "internal/lab/threads/counter.go"
	l := Lesson{Source: []string{path + " loadThenStore"}}
	excerpts, err := l.Excerpts()
	if err != nil {
		t.Fatal(err)
	}
	comment, code, _ := strings.Cut(excerpts[0].Text, "\nfunc ")
	want := Excerpt{path, excerpts[0].Line + 1 + strings.Count(comment, "\n"), "func " + code}
	last := want.Line + strings.Count(code, "\n")
	for _, line := range []int{want.Line, last} {
		if got, err := Function(path, line); got != want {
			t.Errorf("line %d: %+v, %v", line, got, err)
		}
	}
	for _, line := range []int{0, want.Line - 1, last + 1} {
		if got, err := Function(path, line); err == nil {
			t.Errorf("line %d is in %+v", line, got)
		}
	}
	if _, err := Function("none.go", 1); err == nil {
		t.Error("a missing file has a function")
	}
}
