package live

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/base/textio"
	"weensydb/internal/lab/course"
	"weensydb/internal/lab/finding"
	"weensydb/machine"
	"weensydb/trace"
)

const (
	maxSteps   = 14                   // from one fault to the next; further steps show only the result
	maxCaption = 170                  // bytes
	maxNotice  = 60                   // bytes
	minWait    = 4 * time.Millisecond // a shorter time without events does not end a step
)

// timeouts matches the names of the timers that fire because a message is missing.
var timeouts = lazyregexp.New(`^(timeout|retry|retransmit|no )`)

// A narrator writes the steps of a variation.
type narrator struct {
	picture course.Picture
	nodes   []string // that the picture has
	events  []trace.Event
	dropped []uint64 // the IDs of the messages that a fault loses
}

// narrate divides the events after a row into captioned steps.
func narrate(picture course.Picture, events []trace.Event, row int, dropped []uint64) (steps []moment) {
	n := narrator{picture, strings.Fields(strings.Join(picture.Layout, " ")), events, dropped}
	end := n.lastNews(row)
	for count := 0; row < end; count++ {
		step := moment{From: row, Row: n.stepEnd(row, end)}
		step.Caption = n.caption(row, step.Row)
		if slices.ContainsFunc(events[row:step.Row], n.isFault) {
			count = 0
		}
		if to := n.skipEnd(row, end); count >= maxSteps && to > step.Row {
			const caption = "This is the state %s later. The trace has the events in between."
			step = moment{From: to, Row: to, Caption: fmt.Sprintf(caption, milliseconds(events[to-1].Time-events[row-1].Time))}
		}
		steps = append(steps, step)
		row = step.Row
	}
	return steps
}

// lastNews returns the row after which the cards stay the same, and the nodes only repeat what they
// have done since the latest fault.
func (n narrator) lastNews(from int) (row int) {
	seen, cards := map[string]bool{}, map[machine.NodeID]string{}
	for i, e := range n.events {
		if n.isFault(e) || i == from {
			clear(seen)
		}
		if card := n.card(e); card != "" && card != cards[e.Node] {
			row, cards[e.Node] = i+1, card
		}
		e.State = nil // a retry may change a counter
		isNew := n.isDescribed(e) && !seen[rowText(e)]
		if isNew || e.Kind == trace.Violation {
			row, seen[rowText(e)] = i+1, true
		}
	}
	return row
}

// card returns the fields of an event's new state that the picture shows.
func (n narrator) card(e trace.Event) (text string) {
	var fields map[string]json.RawMessage
	if state, _ := e.State.(json.RawMessage); json.Unmarshal(state, &fields) != nil {
		return ""
	}
	names := strings.ReplaceAll("state."+strings.Join(n.picture.Fields, "."), "=", ".")
	for name := range strings.SplitSeq(names, ".") {
		text += string(fields[name]) + ";"
	}
	return text
}

// skipEnd returns the last row before the next fault, or before the instant of the run's result: its
// violation, or else its last notice.
func (n narrator) skipEnd(row, end int) int {
	result := time.Duration(-1)
	for _, e := range n.events[row:end] {
		if e.Kind == trace.Violation || e.Kind == trace.Notify && n.isShown(e) {
			result = e.Time
		}
	}
	for ; row < end; row++ {
		if n.events[row].Time == result || n.isFault(n.events[row]) {
			break
		}
	}
	return row
}

// stepEnd returns the last row of the step that begins after a row. The faults of an instant begin a step,
// and a message is in flight at the end of the step that sends it, so that it can be clicked.
func (n narrator) stepEnd(from, end int) int {
	var sent []uint64
	last, hasFault := 0, false // last is the row of the latest event that the caption names
	for i := from; i < end; i++ {
		e := n.events[i]
		if !n.isDescribed(e) {
			continue
		}
		if last > 0 {
			wait := e.Time - n.events[last-1].Time
			isArrival := e.Kind == trace.Receive && slices.Contains(sent, e.Message.ID)
			isUnrelated := wait > 0 || e.Kind == trace.Receive
			isFull := isUnrelated && len(strings.Join(n.sentences(from, last), " ")) > maxCaption/2
			bordersFault := hasFault && wait > 0 || !hasFault && n.isFault(e)
			hidesFault := n.isFault(e) && len(strings.Join(n.sentences(from, i+1), " ")) > maxCaption
			if bordersFault || hidesFault || isArrival || isFull || wait >= minWait {
				return last
			}
		}
		if e.Kind == trace.Send {
			sent = append(sent, e.Message.ID)
		}
		last, hasFault = i+1, hasFault || n.isFault(e)
	}
	if hasFault {
		return last
	}
	return end
}

func (n narrator) isFault(e trace.Event) bool {
	isDropped := e.Kind == trace.Lose && slices.Contains(n.dropped, e.Message.ID)
	return isDropped || e.Kind == trace.Crash || e.Kind == trace.Start && !e.Idle
}

// caption has as many sentences as fit.
func (n narrator) caption(from, to int) string {
	sentences := n.sentences(from, to)
	if len(sentences) == 0 {
		return "The run ends."
	}
	first := from + slices.IndexFunc(n.events[from:to], n.isDescribed)
	if wait := n.events[first].Time - n.events[from-1].Time; wait >= minWait {
		sentences[0] = fmt.Sprintf("%s pass. %s", milliseconds(wait), sentences[0])
	}
	for len(sentences) > 1 && len(strings.Join(sentences, " ")) > maxCaption {
		sentences = sentences[:len(sentences)-1]
	}
	return strings.Join(sentences, " ")
}

// sentences says what each node does between two rows. Nodes that do the same share a sentence.
func (n narrator) sentences(from, to int) (sentences []string) {
	var subjects []string
	actions := map[string][]string{}
	for _, e := range n.events[from:to] {
		subject, action := n.describe(e)
		if action == "" || slices.Contains(actions[subject], action) {
			continue
		}
		if actions[subject] == nil {
			subjects = append(subjects, subject)
		}
		actions[subject] = append(actions[subject], action)
	}
	for _, subject := range subjects {
		differs := func(other string) bool { return !slices.Equal(actions[other], actions[subject]) }
		alike := slices.DeleteFunc(slices.Clone(subjects), differs)
		if alike[0] != subject {
			continue
		}
		slices.Sort(alike)
		verbs := strings.NewReplacer("(s)", "s", "(es)", "es", "(is)", "is")
		if len(alike) > 1 {
			verbs = strings.NewReplacer("(s)", "", "(es)", "", "(is)", "are")
		}
		text := finding.Enumerate(alike) + " " + verbs.Replace(finding.Enumerate(actions[subject])) + "."
		sentences = append(sentences, capitalized(text))
	}
	return sentences
}

// describe returns the words for an event, or none if the picture leaves it out.
func (n narrator) describe(e trace.Event) (subject, action string) {
	if !n.isFault(e) && !n.isShown(e) {
		return "", ""
	}
	name := n.picture.Name
	switch e.Kind {
	case trace.Lose:
		if n.isFault(e) {
			return fmt.Sprintf("%s from %s to %s", e.Message.Kind, name(e.Message.From), name(e.Message.To)), "(is) lost"
		}
		return e.Message.Kind + " to " + name(e.Message.To), "(is) lost"
	case trace.Cut:
		return "the network", "is partitioned"
	case trace.Heal:
		return "the partition", "heals"
	case trace.Crash:
		action = "crash(es)"
	case trace.Pause, trace.Resume:
		action = string(e.Kind) + "(s)"
	case trace.Timer:
		if timeouts().MatchString(e.Text) {
			action = "time(s) out"
		}
	case trace.Start:
		action = "restart(s)"
	case trace.Send, trace.Receive:
		action = fmt.Sprintf("%s(s) %s", e.Kind, e.Message.Kind)
	case trace.Persist:
		action = "log(s) " + cmp.Or(e.Text, "a record")
	case trace.Notify:
		action = "report(s) “" + textio.Excerpt(strings.ReplaceAll(e.Text, `"`, ""), maxNotice) + "”"
	}
	return name(e.Node), action
}

func (n narrator) isDescribed(e trace.Event) bool {
	_, action := n.describe(e)
	return action != ""
}

func (n narrator) isShown(e trace.Event) bool {
	has := func(node machine.NodeID) bool { return node == "" || slices.Contains(n.nodes, string(node)) }
	if m := e.Message; m != nil {
		return !e.Idle && m.From != m.To && has(m.From) && has(m.To) && !slices.Contains(n.picture.Hide, m.Kind)
	}
	return !e.Idle && has(e.Node)
}

func capitalized(text string) string { return strings.ToUpper(text[:1]) + text[1:] }

func milliseconds(d time.Duration) string {
	return fmt.Sprintf("%d ms", d.Round(time.Millisecond).Milliseconds())
}
