package live

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"weensydb/sim"
	"weensydb/trace"
)

// A click is what the user does at a row of the trace.
//
//	do               target
//	crash, pause     a node
//	restart, resume  a node
//	cut              links, as in a script
//	heal             the index of a fault
//	lose, deliver    the ID of a message
//	delay            the ID of a message; by is a duration
//	branch           none: the run continues without the later faults
type click struct {
	do, target, by string
	row            int
	keeps          bool // of lose: keep the faults that have begun during the flight of the message, up to the row
}

var errEnded = errors.New("the run ends before that takes effect; step back and try again")

// A plan is what a click makes of a run.
type plan struct {
	script sim.Script
	kept   int                 // the faults that begin after this row are discarded
	effect func(next *run) int // returns the row that shows the effect of the click, or 0 if it has none
}

// apply returns the run that continues after a click, and the row that shows its effect.
func (r *run) apply(ctx context.Context, c click) (*run, int, error) {
	p, err := r.plan(c)
	if err != nil {
		return nil, 0, err
	}
	next, err := replay(ctx, r.scenario, r.seed, p.script)
	if err != nil {
		return nil, 0, err
	}
	for i, f := range r.script {
		if r.firstRow(i) > p.kept {
			next.undone = append(next.undone, f)
		}
	}
	row := p.effect(next)
	if row == 0 {
		return nil, 0, errEnded
	}
	return next, row, nil
}

func (r *run) plan(c click) (plan, error) {
	events := r.Trace.Events
	if c.row < 1 || c.row > len(events) {
		return plan{}, fmt.Errorf("the run has no row %d", c.row)
	}
	now := events[c.row-1].Time
	if events[c.row-1].Kind == trace.Violation { // a verdict is not part of the past
		c.row--
	}
	switch c.do {
	case "crash", "pause", "cut":
		return r.add(r.past(c.row), c.row, fmt.Sprintf("%s %s after row %d", c.do, c.target, c.row))
	case "lose", "delay", "deliver":
		return r.redirect(c)
	case "restart", "resume", "heal":
		return r.end(c, now)
	case "branch":
		return plan{r.past(c.row), c.row, func(*run) int { return c.row }}, nil
	}
	return plan{}, fmt.Errorf("unknown action %.20q", c.do)
}

// past returns the faults that have begun at a row. A click discards the others.
func (r *run) past(row int) (script sim.Script) {
	for i, f := range r.script {
		if r.begun(i, row) {
			script = append(script, f)
		}
	}
	return script
}

// add plans one more fault after those that are kept.
func (r *run) add(script sim.Script, kept int, line string) (plan, error) {
	added, err := parse(r.scenario, line)
	return plan{append(script, added...), kept, func(next *run) int { return next.firstRow(len(script)) }}, err
}

// redirect changes what happens to a message. The run branches where it is sent, whatever
// the row of the click.
func (r *run) redirect(c click) (plan, error) {
	type stream struct{ from, to, kind string }
	counts := map[stream]int{}
	for i, e := range r.Trace.Events {
		if e.Kind != trace.Send {
			continue
		}
		s := stream{string(e.Message.From), string(e.Message.To), e.Message.Kind}
		counts[s]++
		if strconv.FormatUint(e.Message.ID, 10) != c.target {
			continue
		}
		past, kept := r.past(i+1), i+1
		if c.do == "lose" && c.keeps {
			past, kept = r.pastOfLoss(i+1, c.row)
		}
		loss := sim.Fault{Do: sim.Lose, From: s.from, To: s.to, What: s.kind, Count: counts[s]}
		script := slices.DeleteFunc(past, func(f sim.Fault) bool { return sameMessage(f, loss) })
		line := fmt.Sprintf("%s %s->%s %s %d", c.do, s.from, s.to, s.kind, counts[s])
		switch c.do {
		case "lose":
			return r.add(script, kept, line)
		case "delay":
			return r.add(script, kept, line+" by "+c.by)
		}
		return plan{script, kept, func(*run) int { return i + 1 }}, nil
	}
	return plan{}, fmt.Errorf("the run has no message %.20q", c.target)
}

// pastOfLoss returns the faults that have begun at a row, and before the arrival of the message that is
// sent at another. The loss adds a row after that one. kept is the last row whose faults are included.
func (r *run) pastOfLoss(sent, row int) (script sim.Script, kept int) {
	id := r.Trace.Events[sent-1].Message.ID
	isArrival := func(e trace.Event) bool { return e.Message != nil && e.Message.ID == id }
	if i := slices.IndexFunc(r.Trace.Events[sent:], isArrival); i >= 0 {
		row = min(row, sent+i)
	}
	kept = max(row, sent)
	script = r.past(kept)
	for i := range script {
		if script[i].Row > sent {
			script[i].Row++
		}
	}
	return script, kept
}

// end shortens the faults that a click is about, so that they end within a millisecond from now.
func (r *run) end(c click, now time.Duration) (plan, error) {
	var last time.Duration
	var script sim.Script
	for i, f := range r.script {
		if !r.begun(i, c.row) {
			continue
		}
		if _, began, _ := r.World.Onset(i); c.ends(i, f) && (f.For == 0 || began+f.For > now) {
			if shorter := (now - began).Truncate(time.Millisecond) + time.Millisecond; f.For == 0 || shorter < f.For {
				f.For = shorter
			}
			last = max(last, began+f.For)
		}
		script = append(script, f)
	}
	if last == 0 {
		return plan{}, fmt.Errorf("there is nothing to %s at row %d", c.do, c.row)
	}
	isEffect := func(e trace.Event) bool { return e.Time == last && c.shownBy(e) }
	return plan{script, c.row, func(next *run) int { return slices.IndexFunc(next.Trace.Events, isEffect) + 1 }}, nil
}

// ends reports whether the click ends a fault, which has this index in the script.
func (c click) ends(index int, f sim.Fault) bool {
	switch f.Do {
	case sim.Crash:
		return c.do == "restart" && c.target == f.From
	case sim.Pause:
		return c.do == "resume" && c.target == f.From
	case sim.Cut, sim.Clog:
		return c.do == "heal" && c.target == strconv.Itoa(index)
	}
	return false
}

// shownBy reports whether e is the restart, resumption or healing that the click asks for.
func (c click) shownBy(e trace.Event) bool {
	if c.do == "heal" {
		return e.Kind == trace.Heal
	}
	return string(e.Node) == c.target && (e.Kind == trace.Start || e.Kind == trace.Resume)
}
