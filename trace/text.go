package trace

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"weensydb/internal/base/textio"
	"weensydb/machine"
)

// WriteText writes a trace as a log for people: a line for each event, in columns, with what
// has changed in the node's state. Idle events are only counted. The recorder's logical clocks are
// left out, because they would contradict those in a protocol's state.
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
	fmt.Fprint(columns, "\n#\ttime\tnode\tevent\n")
	states := map[machine.NodeID][]field{}
	idle := 0
	for _, e := range t.Events {
		if e.Idle {
			idle++
			continue
		}
		what := oneLine(e.String())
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
		if e.Time > time.Millisecond {
			e.Time = e.Time.Round(time.Microsecond)
		}
		fmt.Fprintf(columns, "%d\t%v\t%s\t%s\n", e.Seq, e.Time, oneLine(string(e.Node))+marks[e.Node], strings.TrimSpace(what))
	}
	if idle > 0 {
		fmt.Fprintf(columns, "\n%d of %d events are hidden: heartbeats and idle retries. Use --all to show them.\n", idle, len(t.Events))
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
