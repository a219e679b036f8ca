package live

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"weensydb/internal/base/textio"
	"weensydb/internal/lab"
	"weensydb/internal/lab/faultmodel"
	"weensydb/internal/lab/readable"
	"weensydb/machine"
	"weensydb/sim"
)

// A summary is what the page needs to know beside the trace.
type summary struct {
	Scenario string      `json:"scenario"`
	Seed     uint64      `json:"seed,string"` // too large for a number in JavaScript
	Faults   []fault     `json:"faults"`
	Links    []sim.Link  `json:"links,omitempty"` // of the scenario; none: all nodes are connected
	Outcome  lab.Outcome `json:"outcome"`
	Command  string      `json:"command"`
	Row      int         `json:"row,omitempty"` // that shows the effect of a click

	Model faultmodel.Model `json:"model"` // the page offers only its faults
}

type fault struct {
	Text  string        `json:"text"`
	Row   int           `json:"row"`             // the first at which it has begun; 0: none
	Until time.Duration `json:"until,omitempty"` // 0: it is permanent
	Links []sim.Link    `json:"links,omitempty"` // that it cuts or clogs: from, to

	Outside bool `json:"outside,omitempty"` // of the failure model
}

// script returns the faults, one in each line.
func (s summary) script() string {
	var lines []string
	for _, f := range s.Faults {
		lines = append(lines, f.Text)
	}
	return strings.Join(lines, "\n")
}

// summary names faults in the words of the pages.
func (r *run) summary(row int) summary {
	return r.summarize(row, readable.PageScript(r.scenario.Protocol.Name, r.script.String()))
}

// summarize takes the text of the run's script, with one line for each fault.
func (r *run) summarize(row int, script string) summary {
	model := faultmodel.Of(r.scenario)
	lines := strings.Split(script, "\n")
	faults := make([]fault, len(r.script))
	for i, f := range r.script {
		faults[i] = fault{Text: lines[i], Row: r.firstRow(i), Links: links(f, r.scenario.World), Outside: model.Check(f) != nil}
		if _, began, ok := r.World.Onset(i); ok && f.For > 0 {
			faults[i].Until = began + f.For
		}
	}
	return summary{r.scenario.Name, r.seed, faults, r.scenario.World.Links, r.Verdict.Outcome, r.command(script), row, model}
}

// links returns the links of a scenario that a fault cuts or clogs.
func links(f sim.Fault, s *sim.Scenario) (all []sim.Link) {
	if f.Do != sim.Cut && f.Do != sim.Clog {
		return nil
	}
	in := func(list string, node machine.NodeID) bool {
		return list == "*" || slices.Contains(strings.Split(list, ","), string(node))
	}
	for _, from := range s.Nodes {
		for _, to := range s.Nodes {
			exists := from != to && (s.Links == nil || slices.Contains(s.Links, sim.Link{from, to}))
			if exists && (in(f.From, from) && in(f.To, to) || f.Both && in(f.From, to) && in(f.To, from)) {
				all = append(all, sim.Link{from, to})
			}
		}
	}
	return all
}

// maxOneLine is the length up to which a command has its script on one line. The parser
// limits the length of a line.
const maxOneLine = 200

// command returns the command line that prints the same run, given the text of its script.
func (r *run) command(script string) string {
	command := "weensydb lab run " + r.scenario.Name
	if r.seed != 1 {
		command += fmt.Sprintf(" --seed %d", r.seed)
	}
	if own, err := r.scenario.World.Parse(r.scenario.Faults); err == nil && slices.Equal(own, r.script) {
		return command
	}
	script = strings.TrimSpace(script)
	if len(script) <= maxOneLine {
		script = strings.ReplaceAll(script, "\n", "; ")
	}
	return command + " --fault " + textio.ShellJoin(script)
}

// A protocol is a group in the page's list of scenarios.
type protocol struct {
	Title     string     `json:"title"`
	Facts     []lab.Fact `json:"facts"`
	Scenarios []scenario `json:"scenarios"`
}

type scenario struct {
	Name    string      `json:"name"`
	Line    string      `json:"line"`
	Lesson  string      `json:"lesson"`
	Outcome lab.Outcome `json:"outcome"`
}

// protocols also lists the scenario of the page's address, which may be one that lab.Find builds on demand.
func protocols(opened string) (all []protocol) {
	extra, _ := lab.Find(opened[:min(len(opened), maxName)]) // loading the run reports an unknown name
	for _, p := range lab.Protocols() {
		group := protocol{Title: p.Title, Facts: p.Facts}
		scenarios := p.Scenarios
		if extra != nil && extra.Protocol == p && !slices.Contains(lab.Names(), extra.Name) {
			scenarios = append(slices.Clip(scenarios), *extra)
		}
		for _, s := range scenarios {
			group.Scenarios = append(group.Scenarios, scenario{s.Name, s.Line, s.Lesson, s.Outcome()})
		}
		all = append(all, group)
	}
	return all
}
