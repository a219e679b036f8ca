package live

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"weensydb/internal/lab/course"
	"weensydb/internal/lab/threads"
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
// A variation has the lesson's steps up to the first event that differs, and generated steps from there on.
func (p *performance) vary(ctx context.Context, l *course.Lesson, query url.Values) (*performance, error) {
	query.Set("scenario", l.Scenario)
	query.Set("keep", "")
	query.Del("seed")
	r, effect, err := answer(ctx, query.Encode())
	if err != nil {
		return nil, err
	}
	v := &performance{Source: p.Source}
	v.setRun(r, l)
	remark := r.remark(l, p.Verdict)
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
	generated := narrate(l.Picture, v.Events, shared, r.dropped())
	isDiscarded := func(f fault) bool { return f.Row > shared && !slices.ContainsFunc(v.Summary.Faults, f.sameText) }
	if len(generated) > 0 && slices.ContainsFunc(p.Summary.Faults, isDiscarded) {
		const leftOut = "The lesson's later faults are left out."
		generated[0].Caption += " " + leftOut
		remark = append(remark, leftOut)
	}
	v.Remark = strings.Join(remark, " ")
	v.Steps = append(v.Steps, generated...)

	if query.Get("do") == "lose" { // effect is the row at which the message is sent
		id := v.Events[effect-1].Message.ID
		isLoss := func(e trace.Event) bool { return e.Kind == trace.Lose && e.Message.ID == id }
		effect = max(effect, slices.IndexFunc(v.Events, isLoss)+1)
	}
	for v.Opens < len(v.Steps)-1 && v.Steps[v.Opens].Row < effect {
		v.Opens++
	}
	return v, nil
}

// sharedRows returns how many events two runs have in common before they differ.
func sharedRows(a, b []trace.Event) int {
	n := 0
	for n < min(len(a), len(b)) && a[n].Time == b[n].Time && rowText(a[n]) == rowText(b[n]) {
		n++
	}
	return n
}
