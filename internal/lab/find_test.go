package lab

import (
	"strings"
	"testing"
)

func TestFind(t *testing.T) {
	for _, name := range Names() {
		if s, err := Find(name); err != nil || s.Name != name || !strings.HasPrefix(name, s.Protocol.Name+"/") {
			t.Errorf("%s: %v", name, err)
		}
	}
	for name, want := range map[string]string{
		"dead-peer":                   "ricart-agrawala/dead-peer or membership-views/dead-peer?",
		"two-phase-comit/fault-free":  "two-phase-commit/fault-free?",
		"ricart-agrawala/contentions": "ricart-agrawala/contention?",
	} {
		if _, err := Find(name); err == nil || !strings.HasSuffix(err.Error(), "did you mean "+want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestExplain: nothing is left out that a student wants to know, and all fits on a terminal.
func TestExplain(t *testing.T) {
	for _, p := range Protocols() {
		names := ""
		for _, f := range p.Facts {
			names += f.Name + ", "
		}
		if names != "states, messages, cost, failure model, limitations, remedy, source, " {
			t.Errorf("%s: %s", p.Name, names)
		}
		for i := range p.Scenarios {
			s := &p.Scenarios[i]
			for line := range strings.Lines(s.Explain()) {
				if len(line) > width+1 && !strings.HasPrefix(line, s.Name) {
					t.Errorf("%s: %q has %d letters", s.Name, line, len(line))
				}
			}
			if s.Lesson == "" || s.Line == "" {
				t.Errorf("%s teaches nothing", s.Name)
			}
		}
	}
}
