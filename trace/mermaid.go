package trace

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"unicode"
)

// maxArrows is how many messages a sequence diagram shows: with more nobody can
// read it, and Mermaid gives up.
const maxArrows = 200

// WriteMermaid writes a trace as a sequence diagram of Mermaid, with a message
// where it is received. After 200 messages it says how many more there are.
func WriteMermaid(w io.Writer, t Trace) error {
	if err := t.Check(); err != nil {
		return fmt.Errorf("trace: %w", err)
	}
	buffered := bufio.NewWriter(w)
	fmt.Fprintf(buffered, "sequenceDiagram\n")
	actors := map[string]string{}
	for i, n := range t.Nodes {
		actors[string(n)] = fmt.Sprintf("n%d", i)
		fmt.Fprintf(buffered, "    participant n%d as %s\n", i, mermaidText(string(n)))
	}
	everybody := fmt.Sprintf("n0,n%d", len(t.Nodes)-1)
	arrows, more := 0, 0
	for _, e := range t.Events {
		if e.Kind == Receive || e.Kind == Lose {
			if arrows++; arrows > maxArrows {
				more++
			}
		}
		if more > 0 && e.Kind != Violation {
			continue
		}
		over := everybody
		if e.Node != "" {
			over = actors[string(e.Node)]
		}
		switch e.Kind {
		case Receive:
			m := e.Message
			fmt.Fprintf(buffered, "    %s-)%s: %s\n", actors[string(m.From)], actors[string(m.To)], mermaidText(m.Kind))
		case Lose:
			m := e.Message
			fmt.Fprintf(buffered, "    %s-x%s: %s\n", actors[string(m.From)], actors[string(m.To)], mermaidText(m.Kind+", lost"))
		case Send, Persist, Start:
		default:
			fmt.Fprintf(buffered, "    Note over %s: %s\n", over, mermaidText(e.String()))
		}
	}
	if more > 0 {
		fmt.Fprintf(buffered, "    Note over %s: %s\n", everybody, mermaidText(fmt.Sprintf("truncated: %d more messages", more)))
	}
	return buffered.Flush()
}

// mermaidText writes all that could mean something to Mermaid as its number.
func mermaidText(s string) string {
	var b strings.Builder
	for _, r := range s {
		if unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune(" .,:-_", r) {
			b.WriteRune(r)
		} else {
			fmt.Fprintf(&b, "#%d;", r)
		}
	}
	return b.String()
}
