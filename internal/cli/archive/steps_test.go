package archive

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestProgressWithoutATerminal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		s := newSteps(&out)
		for _, step := range []struct {
			name  string
			total int64
		}{{"first", -1}, {"short", 8}, {"last", 8}} {
			for done := range int64(4) {
				if step.name != "short" {
					time.Sleep(linePause / 3 * 2)
				}
				s.show(step.name, done, step.total)
			}
		}
		if want := "first: 1\nfirst: 3\nlast: 12%\nlast: 37%\n"; out.String() != want {
			t.Errorf("the output is %q, want %q", out.String(), want)
		}
	})
}
