package trace

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"

	"weensydb/internal/textio"
	"weensydb/machine"
)

// WriteText writes a trace as a log for people: a line for each event, in columns, with what
// has changed in the node's state.
func WriteText(w io.Writer, t Trace) error {
	if err := t.Check(); err != nil {
		return fmt.Errorf("trace: %w", err)
	}
	columns := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(columns, "%s, seed %d\n", oneLine(t.Title), t.Seed)
	for line := range strings.Lines(t.Script) {
		fmt.Fprintf(columns, "fault: %s\n", oneLine(strings.TrimSuffix(line, "\n")))
	}
	marks := map[machine.NodeID]string{}
	for _, node := range t.Faulty {
		marks[node] = "*"
		fmt.Fprintf(columns, "faulty: node %s, marked *, does not follow the protocol\n", oneLine(string(node)))
	}
	fmt.Fprint(columns, "\n#\ttime\tnode\tclock\tevent\n")
	states := map[machine.NodeID][]field{}
	for _, e := range t.Events {
		clock, what := "", oneLine(e.String())
		if e.Lamport > 0 {
			clock = strconv.FormatUint(uint64(e.Lamport), 10)
		}
		if e.Message != nil {
			what += fmt.Sprintf("  (message %d)", e.Message.ID)
			if body := e.Message.Body; e.Kind == Send && json.Valid([]byte(body)) {
				what += " " + oneLine(plain([]byte(body)))
			} else if e.Kind == Send {
				what += " " + oneLine(body)
			}
		}
		if e.State != nil {
			state := fields(e.State)
			what += "  " + textio.Line(changes(states[e.Node], state))
			states[e.Node] = state
		}
		fmt.Fprintf(columns, "%d\t%v\t%s\t%s\t%s\n", e.Seq, e.Time, oneLine(string(e.Node))+marks[e.Node], clock, strings.TrimSpace(what))
	}
	return columns.Flush()
}

// oneLine makes control characters visible, so that s stays in its line and column.
func oneLine(s string) string {
	if !strings.ContainsFunc(s, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return s
	}
	quoted := strconv.Quote(s)
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}
