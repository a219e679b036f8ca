package live

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"weensydb/internal/lab"
	"weensydb/internal/lab/course"
	"weensydb/trace"
)

// A recordedClick is a click that the static site offers, with the variation to which it leads.
type recordedClick struct {
	Do     string `json:"do"`
	Target string `json:"target"`
	Row    int    `json:"row"`
	Faults string `json:"faults"`
	Opens  int    `json:"opens"`
}

// record runs the clicks that the steps of a lesson name, and adds them to p, the lesson's own run.
// After a crash it also records the restart at the verdict. It returns the variations by their faults.
func (p *performance) record(ctx context.Context, l *course.Lesson) (map[string]*performance, error) {
	variations := map[string]*performance{}
	add := func(from *performance, do, target string, row int) (*performance, error) {
		query := url.Values{"faults": {from.Summary.script()}, "do": {do}, "target": {target}, "row": {fmt.Sprint(row)}}
		v, err := p.vary(ctx, l, query)
		if err != nil {
			return nil, fmt.Errorf("lesson %s: %s %s: %w", l.ID, do, target, err)
		}
		from.Clicks = append(from.Clicks, recordedClick{do, target, row, *v.Faults, v.Opens})
		variations[*v.Faults] = v
		return v, nil
	}
	for i, step := range l.Steps {
		row := p.Steps[i+1].Row
		for _, text := range step.Try {
			do, target, _ := strings.Cut(text, " ")
			if do == "lose" {
				target = latestMessage(p.Events[:row], target)
			}
			v, err := add(p, do, target, row)
			if err == nil && i == len(l.Steps)-1 && row != p.verdictRow() { // the answer keeps the picture of this step
				_, err = add(p, do, target, p.verdictRow())
			}
			if err == nil && do == "crash" && !v.isUnsafe() {
				_, err = add(v, "restart", target, v.verdictRow())
			}
			if err != nil {
				return nil, err
			}
		}
	}
	return variations, nil
}

// verdictRow returns the row at which a click on the slide with the verdict acts; see clickRow in
// course/variation.js. A blocked run goes on after its last step, and the verdict is about its end.
func (p *performance) verdictRow() int {
	if p.Summary.Outcome == lab.Blocked {
		return len(p.Events)
	}
	return p.Steps[len(p.Steps)-1].Row
}

// isUnsafe reports whether the run ends at a safety violation, after which nothing can happen.
func (p *performance) isUnsafe() bool { return p.Events[len(p.Events)-1].Kind == trace.Violation }

// latestMessage returns the ID of the latest message that is "FROM->TO KIND", or else that text.
func latestMessage(events []trace.Event, text string) string {
	for _, e := range slices.Backward(events) {
		if m := e.Message; e.Kind == trace.Send && fmt.Sprintf("%s->%s %s", m.From, m.To, m.Kind) == text {
			return fmt.Sprint(m.ID)
		}
	}
	return text
}
