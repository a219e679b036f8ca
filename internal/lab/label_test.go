package lab

import (
	"regexp"
	"testing"

	"weensydb/trace"
)

// goDump matches what the fmt package prints for structs, maps, pointers and wrong verbs.
var goDump = regexp.MustCompile(`[{}]|map\[|0x[0-9a-f]{6}|<nil>|%!`)

func TestLabelsAreReadable(t *testing.T) {
	each(t, func(t *testing.T, s *Scenario) {
		run, _ := lesson(t, s)
		for _, e := range run.Events {
			if goDump.MatchString(e.Text) || e.Text == "" && (e.Kind == trace.Command || e.Kind == trace.Notify) {
				t.Errorf("event %d has the label %q", e.Seq, e.Text)
			}
		}
	})
}

func TestLabelCheckCatchesGoDumps(t *testing.T) {
	for _, label := range []string{"Begin{Workers:[1 2]}", "map[a:1]", "0xc000012345", "lost counter: <nil>", "%!d(string=a)"} {
		if !goDump.MatchString(label) {
			t.Errorf("%q passes as readable", label)
		}
	}
}
