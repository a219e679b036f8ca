package lab

import (
	"fmt"
	"strings"

	"weensydb/internal/base/textio"
)

// width is how long a line of a text is at most, in letters.
const width = 100

// Explain returns what there is to know of a scenario, as text for a terminal.
func (s *Scenario) Explain() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s\n\n", s.Name, s.Line)
	b.WriteString(wrap("", s.Lesson))
	expected := fmt.Sprintf("Expected outcome: %s", s.Outcome())
	if s.World.Expect != "" {
		expected += fmt.Sprintf(", violating the invariant %q", s.World.Expect)
	}
	b.WriteString("\n" + wrap("", expected+".") + "\n")
	if s.Faults != "" {
		b.WriteString("Injected faults:\n")
		for line := range strings.Lines(s.Faults + "\n") {
			b.WriteString("  " + line)
		}
		b.WriteString("\n")
	}
	fmt.Fprintf(&b, "Commands:\n  weensydb lab run %s\n  weensydb lab run %s --format html\n  weensydb lab check %s\n\n", s.Name, s.Name, s.Name)
	return b.String() + s.Protocol.explain()
}

// ExplainTopic returns the facts and scenarios of the protocols with this name, such as "pbft",
// as text for a terminal. ok is false if there are none.
func ExplainTopic(name string) (text string, ok bool) {
	var parts []string
	for _, p := range Protocols() {
		if p.Name != strings.TrimSuffix(name, "/") {
			continue
		}
		part := p.explain() + "\nScenarios:\n"
		for i := range p.Scenarios {
			s := &p.Scenarios[i]
			part += wrap("  ", fmt.Sprintf("%s (%s): %s", s.Name, s.Outcome(), s.Line))
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, "\n"), len(parts) > 0
}

// explain returns the title and the facts.
func (p *Protocol) explain() string {
	var b strings.Builder
	b.WriteString(p.Title + "\n")
	for _, f := range p.Facts {
		b.WriteString(wrap(fmt.Sprintf("  %-16s", f.Name), f.Text))
	}
	return b.String()
}

func wrap(heading, text string) string { return textio.Wrap(heading, text, width) }
