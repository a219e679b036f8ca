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
	news := n.news(row)
	if len(news) == 0 {
		return nil
	}
	end := news[len(news)-1]
	for count := 0; row < end; count++ {
		step := moment{From: row}
		if next, _ := slices.BinarySearch(news, row+1); n.isFault(events[news[next]-1]) {
			step.From = news[next] - 1 // until then the nodes only repeat themselves
		}
		step.Row = n.stepEnd(step.From, end)
		step.Caption = n.caption(row, step)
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

// news returns the rows after from at which a card changes, or something happens for the first time since the
// latest fault.
func (n narrator) news(from int) (rows []int) {
	seen, cards := map[string]bool{}, map[machine.NodeID]string{}
	for i, e := range n.events {
		if n.isFault(e) || i == from {
			clear(seen)
		}
		isNew := e.Kind == trace.Violation
		if card := n.card(e); card != "" && card != cards[e.Node] {
			isNew, cards[e.Node] = true, card
		}
		e.State = nil // a retry may change a counter
		if n.isDescribed(e) && !seen[rowText(e)] {
			isNew, seen[rowText(e)] = true, true
		}
		if isNew && i >= from {
			rows = append(rows, i+1)
		}
	}
	return rows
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
			overflows := len(strings.Join(n.sentences(from, i+1), " ")) > maxCaption
			if bordersFault || overflows || isArrival || isFull || wait >= minWait {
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

// caption describes a step. The previous one has ended at a row.
func (n narrator) caption(previous int, step moment) string {
	first := slices.IndexFunc(n.events[step.From:step.Row], n.isDescribed)
	if first < 0 {
		return "The run ends."
	}
	text := strings.Join(n.sentences(step.From, step.Row), " ")
	if wait := n.events[step.From+first].Time - n.events[previous-1].Time; wait >= minWait {
		return fmt.Sprintf("%s pass. %s", milliseconds(wait), text)
	}
	return text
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
		verbs := strings.NewReplacer("(s)", "s", "(es)", "es", "(ies)", "ies", "(is)", "is")
		if len(alike) > 1 {
			verbs = strings.NewReplacer("(s)", "", "(es)", "", "(ies)", "y", "(is)", "are")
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
			return messageName(n.picture, e.Message.Kind, e.Message.From, e.Message.To), "(is) lost"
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
		} else if e.Text == "back-off" {
			action = n.retry(e)
		}
	case trace.Start:
		action = "restart(s)"
	case trace.Send, trace.Receive:
		action = fmt.Sprintf("%s(s) %s", e.Kind, e.Message.Kind)
	case trace.Persist:
		action = "log(s) " + cmp.Or(e.Text, "a record")
	case trace.Notify:
		action = "report(s) " + quoteNotice(e.Text)
	}
	return name(e.Node), action
}

// retry returns the words for the end of a back-off. One that takes no time ends as the rejection arrives.
func (n narrator) retry(timer trace.Event) string {
	for _, e := range slices.Backward(n.events[:timer.Seq-1]) {
		if e.Time < timer.Time {
			break
		}
		if e.Node == timer.Node && e.Kind == trace.Receive {
			return "retr(ies) at once"
		}
	}
	return "retr(ies) after a back-off"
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

func messageName(picture course.Picture, kind string, from, to machine.NodeID) string {
	return fmt.Sprintf("%s from %s to %s", kind, picture.Name(from), picture.Name(to))
}

func quoteNotice(text string) string {
	return "“" + textio.Excerpt(strings.ReplaceAll(text, `"`, ""), maxNotice) + "”"
}

func capitalized(text string) string { return strings.ToUpper(text[:1]) + text[1:] }

func milliseconds(d time.Duration) string {
	return fmt.Sprintf("%d ms", d.Round(time.Millisecond).Milliseconds())
}
