package live

import (
	"errors"
	"fmt"
	"slices"

	"weensydb/internal/lab"
	"weensydb/internal/lab/course"
	"weensydb/internal/lab/finding"
	"weensydb/internal/lab/readable"
	"weensydb/machine"
	"weensydb/sim"
	"weensydb/trace"
)

// A verdict tells the page how the run of a lesson has failed.
type verdict struct {
	Outcome   lab.Outcome `json:"outcome"`
	Invariant string      `json:"invariant"`
	Reason    string      `json:"reason"` // as lab run prints it
	Text      string      `json:"text"`   // a sentence with the names of the picture

	// These are set if the invariant has returned a finding.
	Kind  string           `json:"kind,omitempty"`
	Facts finding.Finding  `json:"facts,omitempty"`
	Nodes []machine.NodeID `json:"nodes,omitempty"` // that take part in the violation

	isFlaw bool // the protocol fails although it is meant to tolerate the faults
}

// lessonVerdict returns nil if all invariants hold.
func (r *run) lessonVerdict(l *course.Lesson) *verdict {
	if r.Failure == nil {
		return nil
	}
	v := &verdict{
		Outcome:   r.Verdict.Outcome,
		Invariant: readable.WithoutCode(r.Failure.Invariant),
		Reason:    r.Failure.Reason,
		isFlaw:    l.Tolerates.Excess(r.faults(), l.Picture.Name) == "",
	}
	why := v.Reason
	if errors.As(r.Cause, &v.Facts) {
		v.Kind = v.Facts.Kind()
		why = v.Facts.Describe(func(node machine.NodeID) string {
			v.Nodes = append(v.Nodes, node)
			return l.Picture.Name(node)
		})
		why += r.Caveat
	}
	v.Text = fmt.Sprintf("The run violates “%s”: %s.", v.Invariant, why)
	if v.Outcome == lab.Blocked {
		v.Text = fmt.Sprintf("The run ends blocked: %s.", why)
	}
	return v
}

// result says what a run whose invariants hold has achieved, because they require nothing of a node that is down.
// own and events are those of the lesson's own run and of r.
func (r *run) result(l *course.Lesson, own, events []trace.Event) (sentences []string) {
	if r.Failure != nil {
		return nil
	}
	if result := r.scenario.Protocol.Result; result != nil {
		return []string{result(r.World)}
	}
	for _, node := range r.scenario.World.Nodes {
		expected, got := notices(own, node), notices(events, node)
		if r.World.Gone(node) && len(got) < len(expected) && !slices.Contains(got, expected[len(got)]) {
			sentences = append(sentences, capitalized(l.Picture.Name(node))+" crashed before finishing.")
		}
	}
	return sentences
}

func notices(events []trace.Event, node machine.NodeID) (texts []string) {
	for _, e := range events {
		if e.Kind == trace.Notify && e.Node == node {
			texts = append(texts, e.Text)
		}
	}
	return texts
}

// remark relates the outcome of a variation to what its lesson teaches. own is the verdict on the lesson's own run.
func (r *run) remark(l *course.Lesson, own *verdict) (sentences []string) {
	faults := r.faults()
	excess := l.Tolerates.Excess(faults, l.Picture.Name)
	isGreen := r.Failure == nil
	isOwnFlaw := !isGreen && own != nil && own.isFlaw && own.Invariant == readable.WithoutCode(r.Failure.Invariant)
	if isOwnFlaw {
		sentences = append(sentences, "The lesson's own run fails too, without a crash.")
	}
	switch {
	case isOwnFlaw && (excess == "" || own.Reason == r.Failure.Reason): // the faults have made no difference
	case excess != "" && !isGreen:
		sentences = append(sentences, "There are too many faults: "+excess+".")
	case excess != "" && l.Tolerates.Restarts: // a protocol that can recover is safe while nodes are down
		sentences = append(sentences, "Progress is not guaranteed in general: "+excess+".")
	case excess != "":
		sentences = append(sentences, "That is not guaranteed in general: "+excess+".")
	case !isGreen: // the address has a fault that no click injects, such as a pause
		sentences = append(sentences, "The scenario is not designed for such faults.")
	}
	for _, node := range faults.Nodes {
		if slices.Contains(faults.Crashed, node) && !slices.Contains(faults.Down, node) {
			sentences = append(sentences, capitalized(l.Picture.Name(node))+" has restarted.")
		}
	}
	if isGreen && !r.checksProgress() {
		sentences = append(sentences, "This scenario checks only safety: waiting forever does not count as a failure.")
	}
	return sentences
}

// checksProgress reports whether the run could have ended blocked.
func (r *run) checksProgress() bool {
	isLiveness := func(i sim.Invariant) bool { return lab.Judge(&sim.Failure{Invariant: i.Name}).Outcome == lab.Blocked }
	s := r.scenario.World
	return s.Instance != nil || slices.ContainsFunc(s.Invariants, isLiveness) // an instance has its own invariants
}

// faults returns what has gone wrong in the run.
func (r *run) faults() course.Faults {
	s := r.scenario.World
	all := course.Faults{Nodes: s.Nodes, Traitors: s.Faulty}
	for i, f := range r.script {
		switch {
		case r.firstRow(i) == 0:
		case f.Do == sim.Cut:
			all.Partition = true
		case f.Do == sim.Lose:
			all.Loss = true
		case f.Do == sim.Crash:
			all.Crashed = append(all.Crashed, machine.NodeID(f.From))
		}
	}
	all.Down = slices.DeleteFunc(slices.Clone(all.Crashed), func(node machine.NodeID) bool { return !r.World.Gone(node) })
	return all
}
