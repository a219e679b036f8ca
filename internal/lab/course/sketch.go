package course

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"weensydb/machine"
	"weensydb/trace"
)

// Sketch returns the illustration of a command as a trace, and how many of its rows have happened at
// the question and after each step. A command has no trace of its own, so the lesson supplies these lines:
//
//	a: one; two    the state of a is now these two lines
//	a -> b: TEXT   a message arrives; it is sent first, unless it is in flight
//	a ~> b: TEXT   a message is sent, and stays in flight
//	a -x b: TEXT   a message is lost or refused
//	a crashes
//	a starts
//
// The texts "held by" and "waits for" are not messages, but arrows that last from ~> until ->.
func (l *Lesson) Sketch() (t trace.Trace, rows []int, err error) {
	var nodes []machine.NodeID
	for id := range strings.FieldsSeq(strings.Join(l.Picture.Layout, " ")) {
		if id != "." && !slices.Contains(nodes, machine.NodeID(id)) {
			nodes = append(nodes, machine.NodeID(id))
		}
	}
	s := sketch{Recorder: trace.NewRecorder(trace.Header{Nodes: nodes})}
	for _, step := range slices.Concat([]Step{{Draw: l.Picture.Draw}}, l.Steps) {
		for _, line := range step.Draw {
			if !s.draw(line) {
				return t, nil, fmt.Errorf("lesson %s: cannot draw %q", l.ID, line)
			}
		}
		rows = append(rows, len(s.Events))
	}
	return s.Trace, rows, nil
}

type sketch struct {
	*trace.Recorder
	now      time.Duration
	inFlight []*trace.Message
}

// draw reports whether a line is valid.
func (s *sketch) draw(line string) bool {
	head, text, _ := strings.Cut(line, ":")
	text = strings.TrimSpace(text)
	words := strings.Fields(head)
	if len(words) == 0 || !slices.Contains(s.Nodes, machine.NodeID(words[0])) {
		return false
	}
	node := machine.NodeID(words[0])
	switch {
	case len(words) == 1:
		s.add(trace.Event{Node: node, Kind: trace.Notify, State: text})
	case len(words) == 2 && words[1] == "crashes":
		s.add(trace.Event{Node: node, Kind: trace.Crash})
	case len(words) == 2 && words[1] == "starts":
		s.add(trace.Event{Node: node, Kind: trace.Start})
	case len(words) == 3 && slices.Contains(s.Nodes, machine.NodeID(words[2])):
		return s.message(trace.Message{From: node, To: machine.NodeID(words[2]), Kind: text}, words[1])
	default:
		return false
	}
	return true
}

func (s *sketch) message(m trace.Message, arrow string) bool {
	i := slices.IndexFunc(s.inFlight, func(sent *trace.Message) bool {
		return sent.From == m.From && sent.To == m.To && sent.Kind == m.Kind
	})
	if i < 0 || arrow == "~>" {
		m.ID = uint64(len(s.Events) + 1)
		s.add(trace.Event{Node: m.From, Kind: trace.Send, Message: &m})
		i, s.inFlight = len(s.inFlight), append(s.inFlight, &m)
	}
	if arrow == "~>" {
		return true
	}
	s.now += time.Millisecond
	if arrow == "-x" {
		s.add(trace.Event{Kind: trace.Lose, Message: s.inFlight[i]})
	} else {
		s.add(trace.Event{Node: m.To, Kind: trace.Receive, Message: s.inFlight[i]})
	}
	s.inFlight = slices.Delete(s.inFlight, i, i+1)
	return arrow == "->" || arrow == "-x"
}

func (s *sketch) add(e trace.Event) {
	e.Time = s.now
	s.Add(e)
}
