package live

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"weensydb/internal/lab/course"
	"weensydb/internal/lab/finding"
	"weensydb/internal/lab/readable"
	"weensydb/internal/lab/threads"
	"weensydb/machine"
	"weensydb/sim"
	"weensydb/trace"
)

// writeLesson answers with the run of a lesson, or with a variation if the query has faults or a click.
func (p Program) writeLesson(w http.ResponseWriter, req *http.Request) {
	query := req.URL.Query()
	lesson := course.FindLesson(query.Get("id"))
	if lesson == nil {
		http.Error(w, "unknown lesson", http.StatusNotFound)
		return
	}
	isVariation := query.Has("faults") || query.Has("do")
	if isVariation && !hasVariations(lesson) {
		http.Error(w, "faults cannot be injected into this lesson", http.StatusBadRequest)
		return
	}
	result, err := p.perform(req.Context(), lesson)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	if isVariation {
		if result, err = result.vary(req.Context(), lesson, query); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
	}
	writeJSON(w, result)
}

// hasVariations is false for a lesson about a command, and for one about threads, which has the scheduler instead.
func hasVariations(l *course.Lesson) bool {
	_, isThreads := threads.Examples[l.Scenario]
	return l.Scenario != "" && !isThreads
}

// vary returns a variation of p, the lesson's own run: its scenario with the faults and the click of a query.
func (p *performance) vary(ctx context.Context, l *course.Lesson, query url.Values) (*performance, error) {
	query.Set("scenario", l.Scenario)
	query.Set("keep", "")
	query.Del("seed")
	r, effect, err := answer(ctx, query.Encode())
	if err != nil {
		return nil, err
	}
	return p.variation(l, r, effect)
}

// variation returns the performance of r, which opens at the effect of its click. It has the steps of p, the
// lesson's own run, that end before the first event that differs, and generated steps from there on.
func (p *performance) variation(l *course.Lesson, r *run, effect int) (*performance, error) {
	v := &performance{Source: p.Source}
	v.setRun(r, l)
	faults := v.Summary.script()
	v.Faults = &faults

	shared := sharedRows(p.Events, v.Events)
	question := min(p.Steps[0].Row, shared)
	if question == 0 {
		return nil, errors.New("the faults change the first event of the run")
	}
	v.Steps = []moment{{From: question, Row: question}}
	for _, step := range p.Steps[1:] {
		if step.Row <= shared {
			v.Steps = append(v.Steps, step)
		}
	}
	v.Steps = append(v.Steps, narrate(l.Picture, v.Events, v.Steps[len(v.Steps)-1].Row, r.dropped())...)
	if effect > 0 && v.Events[effect-1].Kind == trace.Send { // its loss is the next row
		effect++
	}
	v.Opens = v.stepAt(effect)

	remark := slices.Concat(r.result(l, p.Events, v.Events), r.remark(l, p.Verdict))
	own, _ := parse(r.scenario, r.scenario.Faults) // the lesson has run with them
	if r.leavesOut(own, p.Summary.Faults, shared) {
		const leftOut = "The lesson's later faults are left out."
		v.Steps[v.stepAt(shared+1)].Caption += " " + leftOut
		remark = append(remark, leftOut)
	}
	if undone := r.undoneClicks(l, own); len(undone) > 0 {
		v.Steps[v.Opens].Caption += " This undoes the later " + finding.Enumerate(undone) + "."
	}
	v.Remark = strings.Join(remark, " ")
	return v, nil
}

// stepAt returns the index of the first step that includes a row, or else of the last step.
func (p *performance) stepAt(row int) (step int) {
	for step < len(p.Steps)-1 && p.Steps[step].Row < row {
		step++
	}
	return step
}

// leavesOut reports whether r lacks one of the lesson's own faults. A crash within the rows that both runs share
// has happened, although a restart changes its line.
func (r *run) leavesOut(own sim.Script, summaries []fault, shared int) bool {
	for i, f := range own {
		isKept := slices.Contains(r.script, f) || summaries[i].Row <= shared
		if onMessage(f) { // a loss replaces a delay
			isKept = slices.ContainsFunc(r.script, func(other sim.Fault) bool { return sameMessage(f, other) })
		}
		if !isKept {
			return true
		}
	}
	return false
}

// undoneClicks names the faults that the last click has discarded, except those of the lesson itself.
func (r *run) undoneClicks(l *course.Lesson, own sim.Script) (names []string) {
	for _, f := range r.undone {
		from, to := machine.NodeID(f.From), machine.NodeID(f.To)
		switch {
		case slices.Contains(own, f):
		case f.Do == sim.Crash:
			names = append(names, "crash of "+l.Picture.Name(from))
		case f.Do == sim.Lose:
			kind := readable.PageKind(r.scenario.Protocol.Name, from, f.What)
			names = append(names, "loss of "+messageName(l.Picture, kind, from, to))
		default: // of an address that was typed
			names = append(names, "fault “"+f.String()+"”")
		}
	}
	return names
}

// sharedRows returns how many events two runs have in common before they differ.
func sharedRows(a, b []trace.Event) int {
	n := 0
	for n < min(len(a), len(b)) && a[n].Time == b[n].Time && rowText(a[n]) == rowText(b[n]) {
		n++
	}
	return n
}
