package textio

import "strings"

// Wrap breaks a text into lines of at most width bytes, after a heading.
func Wrap(heading, text string, width int) string {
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
