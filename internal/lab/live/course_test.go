package live

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/lab"
	"weensydb/internal/lab/course"
	"weensydb/internal/testutil"
	"weensydb/trace"
)

var showRows = flag.Bool("rows", false, "print the rows in which the steps of each lesson are located")

// TestLessons runs every lesson, and checks what its steps and its picture refer to.
func TestLessons(t *testing.T) {
	for _, l := range course.Lessons() {
		t.Run(l.ID, func(t *testing.T) {
			p, err := Program(nil).perform(t.Context(), l)
			if *showRows && p != nil {
				fmt.Println(strings.Join(rowTexts(trace.Trace{Events: p.Events}), "\n"))
			}
			testutil.Must(t, err)
			for _, step := range l.Steps {
				for _, part := range step.Code {
					if !slices.ContainsFunc(p.Source, func(e course.Excerpt) bool { return strings.Contains(e.Text, part) }) {
						t.Errorf("the source has no line with %q", part)
					}
				}
			}
			if (p.Schedules != nil) != (l.Goal != "") {
				t.Error("lessons about threads need a goal, and others have none")
			}
			for _, name := range l.Related {
				if _, err := lab.Find(name); err != nil {
					t.Error(err)
				}
			}
		})
	}
}

func TestLessonRequests(t *testing.T) {
	h := handler(nil)
	for path, want := range map[string]string{
		"/lesson?id=counter": `"schedules"`, "/source?lesson=counter": "func ", "/chapters": `"counter"`,
		"/lesson?id=none": "unknown lesson", "/lesson": "unknown lesson",
		"/lesson?id=missing-decision&faults=": `"outcome":"green"`, "/lesson?id=commit&faults=crash+x": `"x"`,
		"/lesson?id=counter&faults=": "cannot be injected", "/lesson?id=session&do=crash": "cannot be injected",
		"/lesson?id=commit&do=lose&target=999&row=9": "no message", "/lesson?id=commit&do=crash&row=0": "no row",
		"/lesson?id=commit&faults=" + strings.Repeat("x", maxScript+1): "longer than the limit",
	} {
		got := httptest.NewRecorder()
		h.ServeHTTP(got, httptest.NewRequest(http.MethodGet, "http://127.0.0.1:1"+path, nil))
		if !strings.Contains(got.Body.String(), want) {
			t.Errorf("%s: %d %.200q, want %q", path, got.Code, got.Body, want)
		}
	}
}

// TestRecordingStandsIn checks that a lesson shows the real output, unless that is of no use.
func TestRecordingStandsIn(t *testing.T) {
	l := course.FindLesson("one-connection")
	recording, err := l.Recording()
	testutil.Must(t, err)
	for _, c := range []struct {
		output   string
		err      error
		recorded bool
	}{{recording + "live\n", nil, false}, {recording + "live\n", errors.New("exit status 1"), true}, {"live\n", nil, true}} {
		program := Program(func(_ context.Context, args []string) ([]byte, error) {
			if got := "weensydb " + strings.Join(args, " "); got != l.Command {
				t.Errorf("it runs %q", got)
			}
			return []byte(c.output), c.err
		})
		p, err := program.perform(t.Context(), l)
		testutil.Must(t, err)
		if p.Recorded != c.recorded || slices.Contains(p.Output, "live") == c.recorded {
			t.Errorf("%q, %v: recorded is %t, and the output is %q", c.output, c.err, p.Recorded, p.Output)
		}
	}
}

func TestExportKeepsOtherFiles(t *testing.T) {
	page := filepath.Join(t.TempDir(), "index.html")
	testutil.Must(t, os.WriteFile(page, []byte("mine"), 0o600))
	for _, dir := range []string{filepath.Dir(page), page} {
		err := Export(t.Context(), dir, nil)
		if content, _ := os.ReadFile(page); err == nil || string(content) != "mine" {
			t.Errorf("%s: error %v, and the page is now %.20q", dir, err, content)
		}
	}
}
