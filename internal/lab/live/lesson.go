package live

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"weensydb/internal/lab/course"
	"weensydb/internal/lab/threads"
	"weensydb/machine"
	"weensydb/trace"
)

// commandTimeout limits the command of a lesson, which usually takes a fraction of a second.
const commandTimeout = 10 * time.Second

// A Program runs weensydb with arguments, and returns its output. If it is nil, the lessons show
// their recordings.
type Program func(ctx context.Context, args []string) ([]byte, error)

// A performance is what the page needs to show a lesson.
type performance struct {
	Source []course.Excerpt `json:"source"`
	Steps  []moment         `json:"steps"`  // the first is the question
	Header trace.Header     `json:"header"` // of the scenario's run, or of the command's sketch
	Events []trace.Event    `json:"events"`

	Summary *summary `json:"summary,omitempty"` // of a scenario
	Verdict *verdict `json:"verdict,omitempty"` // of a scenario that fails

	Replicas map[machine.NodeID][]replicaDetails `json:"replicas,omitempty"` // of Raft
	Leases   map[machine.NodeID][]lease          `json:"leases,omitempty"`   // if the picture shows them

	Faults *string         `json:"faults,omitempty"` // of a variation: its script, which may be empty
	Opens  int             `json:"opens,omitempty"`  // of a variation: the step that shows the effect of its click
	Remark string          `json:"remark,omitempty"` // of a variation: how to read its verdict
	Clicks []recordedClick `json:"clicks,omitempty"` // on the static site

	Schedules *threads.Schedules `json:"schedules,omitempty"` // of threads
	Listings  [][]course.Excerpt `json:"listings,omitempty"`  // the functions that each thread runs

	Output   []string `json:"output,omitempty"`   // of a command
	Recorded bool     `json:"recorded,omitempty"` // the output is the lesson's recording
}

// A moment is a step, located in the run.
type moment struct {
	Caption string   `json:"caption,omitempty"`
	Code    []string `json:"code,omitempty"`
	Only    string   `json:"only,omitempty"`
	Keep    bool     `json:"keep,omitempty"`
	From    int      `json:"from"`            // how many events have happened at its beginning
	Row     int      `json:"row"`             // and at its end
	Line    int      `json:"line,omitempty"`  // how many lines the command has printed
	Turns   []int    `json:"turns,omitempty"` // the threads that have run
	Early   int      `json:"early,omitempty"` // how many of these turns are before its beginning
}

// perform runs a lesson.
func (p Program) perform(ctx context.Context, l *course.Lesson) (*performance, error) {
	source, err := l.Excerpts()
	if err != nil {
		return nil, err
	}
	result := &performance{Source: source, Steps: []moment{{}}}
	for _, step := range l.Steps {
		result.Steps = append(result.Steps,
			moment{Caption: step.Caption, Code: step.Code, Only: step.Only, Keep: step.Keep})
	}
	if l.Scenario == "" {
		return result, result.addCommand(ctx, l, p)
	}
	return result, result.addScenario(ctx, l)
}

func (p *performance) addScenario(ctx context.Context, l *course.Lesson) error {
	r, err := load(ctx, url.Values{"scenario": {l.Scenario}})
	if err != nil {
		return err
	}
	started := p.setRun(r, l)
	rows := rowTexts(trace.Trace{Events: p.Events})
	if l.Picture.At != "" {
		started = slices.IndexFunc(rows, course.Pattern(l.Picture.At).MatchString) + 1
		if started == 0 {
			return fmt.Errorf("lesson %s, picture: %q does not occur", l.ID, l.Picture.At)
		}
	}
	spans, err := l.Locate(rows)
	if err != nil {
		return err
	}
	for i, span := range slices.Concat([]course.Span{{}}, spans) {
		p.Steps[i].From, p.Steps[i].Row = max(span.From, started), max(span.To, started)
	}
	if example, ok := threads.Examples[l.Scenario]; ok {
		return p.addThreads(example)
	}
	return nil
}

// setRun returns the row at which all nodes have started.
func (p *performance) setRun(r *run, l *course.Lesson) (started int) {
	t, about := r.page(), r.summary(0)
	p.Header, p.Events, p.Summary = t.Header, t.Events, &about
	p.Verdict = r.lessonVerdict(l)
	if l.Picture.Figure == "raft" || l.Picture.Leases {
		p.addDetails(r)
	}

	for i, e := range t.Events {
		if e.Kind == trace.Start && e.Time == 0 {
			t.Events[i].Idle = true
			started = i + 1
		}
	}
	return started
}

// rowTexts returns the lines in which the steps of a lesson are located: the node, the event, the body
// of its message, and the new state as JSON.
func rowTexts(t trace.Trace) (rows []string) {
	for _, e := range t.Events {
		rows = append(rows, rowText(e))
	}
	return rows
}

func rowText(e trace.Event) string {
	row := fmt.Sprint(cmp.Or(e.Node, "-"), " ", e)
	if e.Message != nil {
		row += " " + e.Message.Body
	}
	if e.State != nil {
		row += fmt.Sprintf(" %s", e.State)
	}
	return row
}

func (p *performance) addThreads(example threads.Example) error {
	p.Schedules = example.New(example.Small).Schedules()
	for i := range p.Steps {
		p.Steps[i].Turns = threads.Turns(p.Events[:p.Steps[i].Row])
		p.Steps[i].Early = len(threads.Turns(p.Events[:p.Steps[i].From]))
	}
	for thread := range p.Schedules.States[0].Threads {
		var lines []threads.Line
		for _, state := range p.Schedules.States {
			for _, line := range p.Schedules.Positions[state.Threads[thread]].Stack {
				if !slices.Contains(lines, line) {
					lines = append(lines, line)
				}
			}
		}
		var listing []course.Excerpt
		for _, line := range lines {
			function, err := course.Function("internal/lab/threads/"+line.File, line.Number)
			if err != nil {
				return err
			}
			if !slices.Contains(listing, function) {
				listing = append(listing, function)
			}
		}
		p.Listings = append(p.Listings, listing)
	}
	return nil
}

// addCommand runs the lesson's command. The recording stands in for one that needs a checkout of the
// repository, or that this operating system cannot run or runs differently.
func (p *performance) addCommand(ctx context.Context, l *course.Lesson, program Program) error {
	sketch, rows, err := l.Sketch()
	if err != nil {
		return err
	}
	p.Header, p.Events = sketch.Header, sketch.Events
	for i, row := range rows {
		p.Steps[i].From, p.Steps[i].Row = rows[max(i-1, 0)], row
	}
	if args, isOurs := strings.CutPrefix(l.Command, "weensydb "); isOurs && program != nil {
		ctx, cancel := context.WithTimeout(ctx, commandTimeout)
		defer cancel()
		output, err := program(ctx, strings.Fields(args))
		if err == nil && p.setOutput(l, string(output)) == nil {
			return nil
		}
	}
	recording, err := l.Recording()
	if err != nil {
		return err
	}
	p.Recorded = true
	return p.setOutput(l, recording)
}

func (p *performance) setOutput(l *course.Lesson, output string) error {
	p.Output = strings.Split(strings.TrimRight(output, "\n"), "\n")
	spans, err := l.Locate(p.Output)
	for i, span := range spans {
		p.Steps[i+1].Line = span.To
	}
	return err
}
