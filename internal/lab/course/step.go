package course

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"weensydb/machine"
)

// A Picture says how to draw the nodes of a lesson's run.
//
// Threads need none. For them, Fields names the variables and locks to show, and Hide has parts of the
// source lines to leave out; a function's first line stands for all of it. The scheduler shows everything.
type Picture struct {
	// Layout has a string for each row, with the IDs of nodes separated by spaces. A dot is an empty
	// cell, and a repeated ID spans cells. Other nodes, and their messages, are not drawn.
	Layout []string          `json:"layout,omitempty"`
	Scale  float64           `json:"scale,omitempty"`  // of the text; default: 1
	Names  map[string]string `json:"names,omitempty"`  // by ID; default: the ID
	Fields []string          `json:"fields,omitempty"` // of the states: "name" or "ID.name", then optionally "=label"
	Hide   []string          `json:"hide,omitempty"`   // kinds of messages
	Keep   bool              `json:"keep,omitempty"`   // draw the messages of earlier steps too
	Fresh  bool              `json:"fresh,omitempty"`  // show a notice only in its own step
	Wires  [][2]string       `json:"wires,omitempty"`  // pairs of IDs; default: the links of the scenario

	// These are regular expressions of JavaScript. If one has groups, only they are shown.
	Body   string `json:"body,omitempty"`   // the part of a message's body to show
	Note   string `json:"note,omitempty"`   // the notices, commands and timers to show, worded as in the trace
	Accent string `json:"accent,omitempty"` // a node whose text matches is colored

	Durable  bool              `json:"durable,omitempty"`  // the fields survive a crash, so a crashed node still shows them
	Leases   bool              `json:"leases,omitempty"`   // show each node's lease, and a clock in the lower right corner
	Logs     bool              `json:"logs,omitempty"`     // show the records that each node has written
	Diagrams map[string]string `json:"diagrams,omitempty"` // by ID: "coordinator" or "worker" of two-phase commit

	// Figure is a plot beside the nodes ("backlog", "congestion" or "utilization"), or a way to draw them:
	// on a "bus", as stacks of "layers", with "timelines", as the logs of "raft", with the "segments" of a stream,
	// in a "row" of those that have a state, or as three threads around a "table".
	Figure string `json:"figure,omitempty"`

	At   string   `json:"-"` // of a scenario: a [Pattern] for the row at which the question is asked; default: the start
	Draw []string `json:"-"` // of a command: the picture before the first step; see [Lesson.Sketch]
}

// Name returns what a sentence calls a node: "worker 1", "Ann" or "the coordinator".
func (p Picture) Name(node machine.NodeID) string {
	name := cmp.Or(p.Names[string(node)], string(node))
	lastWord := name[strings.LastIndex(name, " ")+1:]
	switch {
	case len(name) <= 2:
		return "node " + name
	case len(lastWord) == 1 || strings.ContainsFunc(name, unicode.IsDigit) || name != strings.ToLower(name):
		return name
	}
	return "the " + name
}

// A Step is a moment of a lesson's run that has a caption.
type Step struct {
	// At is a [Pattern] for a row of the trace, or a line of the command's output. The step is at the
	// first match after the previous step. If At is empty, it is where the previous step is.
	At      string
	Since   string // likewise, before At: the step skips the messages that end before this row
	Only    string // a regular expression of JavaScript for the messages to draw, written as "FROM->TO KIND BODY"
	Keep    bool   // draw the messages of earlier steps too
	Caption string
	Code    []string // parts of the source lines to highlight
	Draw    []string // of a command: what changes in the picture; see [Lesson.Sketch]
	Try     []string // clicks whose runs the export records: "crash NODE", "restart NODE" or "lose FROM->TO KIND"
}

// Pattern compiles a text that has parts of lines, in order, in which "..." stands for any text.
func Pattern(text string) *regexp.Regexp {
	wildcards := strings.NewReplacer(`\.\.\.`, `.*`, "\n", `(?s:.*\n.*)`)
	return regexp.MustCompile(wildcards.Replace(regexp.QuoteMeta(text)))
}

// A Span is how many lines have happened at the beginning and at the end of a step.
type Span struct{ From, To int }

// Locate finds the steps in the rows of a trace, or in the lines of an output.
func (l *Lesson) Locate(lines []string) (spans []Span, err error) {
	n := 0
	for i, step := range l.Steps {
		from := n
		if step.Since != "" {
			from = find(lines, n, step.Since)
			if from < 0 {
				return nil, fmt.Errorf("lesson %s, step %d: %q does not occur after line %d", l.ID, i+1, step.Since, n)
			}
		}
		if step.At != "" {
			n = find(lines, from, step.At) + 1
			if n == 0 {
				return nil, fmt.Errorf("lesson %s, step %d: %q does not occur after line %d", l.ID, i+1, step.At, from)
			}
		}
		spans = append(spans, Span{min(from, n), n})
	}
	return spans, nil
}

// find returns the index of the first line from start on that matches a pattern, or -1.
func find(lines []string, start int, pattern string) int {
	i := slices.IndexFunc(lines[start:], Pattern(pattern).MatchString)
	if i < 0 {
		return -1
	}
	return start + i
}

// Recording returns what the command of a lesson without a scenario has printed on Linux.
func (l *Lesson) Recording() (string, error) {
	text, err := files.ReadFile("recordings/" + l.ID + ".txt")
	return strings.ReplaceAll(string(text), "\r\n", "\n"), err
}
