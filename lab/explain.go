package lab

import (
	"fmt"
	"strings"
)

// width is how long a line of a text is at most, in letters.
const width = 100

// Explain returns what there is to know of a scenario, as text for a terminal.
func (s *Scenario) Explain() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s\n\n", s.Name, s.Line)
	b.WriteString(wrap("", s.Lesson))
	fmt.Fprintf(&b, "\nExpected outcome: %s", s.Outcome())
	if s.World.Expect != "" {
		fmt.Fprintf(&b, ", violating the invariant %q", s.World.Expect)
	}
	b.WriteString(".\n\n")
	if s.Faults != "" {
		b.WriteString("Injected faults:\n")
		for line := range strings.Lines(s.Faults + "\n") {
			b.WriteString("  " + line)
		}
		b.WriteString("\n")
	}
	fmt.Fprintf(&b, "Commands:\n  weensydb lab run %s\n  weensydb lab run %s --format html\n  weensydb lab check %s\n\n%s\n", s.Name, s.Name, s.Name, s.Protocol.Title)
	for _, f := range s.Protocol.Facts {
		b.WriteString(wrap(fmt.Sprintf("  %-16s", f.Name), f.Text))
	}
	return b.String()
}

// wrap breaks a text into lines, behind a heading.
func wrap(heading, text string) string {
	var b strings.Builder
	for paragraph := range strings.SplitSeq(text, "\n") {
		line := heading
		for word := range strings.FieldsSeq(paragraph) {
			if len(line)+len(word) >= width {
				b.WriteString(strings.TrimRight(line, " ") + "\n")
				line = strings.Repeat(" ", len(heading))
			}
			line += word + " "
		}
		b.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	return b.String()
}
