// Package readable prepares the trace of a built-in scenario for people.
//
// A recorded trace has the states and messages of the real protocols, whose field names and
// encodings are fixed by their wire formats. Relabel translates them, and Trace also marks the
// heartbeats and retries that a reader can skip. Both keep every event and its number.
//
// The rules are chosen by the protocol's name, in styles.go, and never guessed from the data.
// Traces of other programs, such as solutions to exercises, do not pass through this package.
package readable

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"weensydb/machine"
	"weensydb/trace"
)

// Trace returns a copy of a run that is relabeled and has its idle events marked.
func Trace(protocol string, t trace.Trace) trace.Trace {
	t = Relabel(protocol, t)
	styleOf(protocol, t.Nodes).markIdle(t.Events)
	return t
}

// Relabel returns a copy of a run with plain names and values.
func Relabel(protocol string, t trace.Trace) trace.Trace {
	s := styleOf(protocol, t.Nodes)
	t.Events = slices.Clone(t.Events)
	if s.stamped {
		showTimestamps(t.Events)
	}
	for i := range t.Events {
		e := &t.Events[i]
		if state, ok := e.State.(json.RawMessage); ok {
			e.State = s.rewrite("state", state)
		}
		if name, ok := s.timerNames[e.Text]; ok && e.Kind == trace.Timer {
			e.Text = name
		}
		if e.Kind == trace.Notify && s.notice != nil {
			e.Text = s.notice(e.Text)
		}
		if e.Message != nil {
			m := *e.Message
			if s.body != nil {
				m.Body = s.body(m.Body)
			}
			if strings.HasPrefix(m.Body, "{") && json.Valid([]byte(m.Body)) {
				kind, _, _ := strings.Cut(m.Kind, "/") // without the name of a twin
				m.Body = string(s.rewrite(kind, []byte(m.Body)))
			}
			e.Message = &m
		}
	}
	return t
}

// showTimestamps adds the sender's clock to the body of each message, which explains the receiver's.
func showTimestamps(events []trace.Event) {
	type state struct{ Clock uint64 }
	states := map[machine.NodeID]state{}
	stamps := map[uint64]uint64{}
	for i, e := range events {
		var now state
		if text, ok := e.State.(json.RawMessage); ok && json.Unmarshal(text, &now) == nil {
			states[e.Node] = now
		}
		if e.Kind == trace.Send {
			stamps[e.Message.ID] = states[e.Node].Clock
		}
		if e.Message != nil && strings.HasPrefix(e.Message.Body, `{"`) {
			m := *e.Message
			m.Body = fmt.Sprintf(`{"clock":%d,%s`, stamps[m.ID], m.Body[1:])
			events[i].Message = &m
		}
	}
}

// rewrite applies the style to valid JSON, and keeps the order of its fields. parent is the name
// of the field that has this value.
func (s style) rewrite(parent string, value json.RawMessage) json.RawMessage {
	if string(value) == "null" {
		return quote("none")
	}
	if value[0] != '{' && value[0] != '[' {
		return value
	}
	d := json.NewDecoder(bytes.NewReader(value))
	d.Token()
	var parts [][]byte
	for d.More() {
		var key json.Token
		if value[0] == '{' {
			key, _ = d.Token()
		}
		var inner json.RawMessage
		if d.Decode(&inner) != nil {
			return value
		}
		if name, isField := key.(string); !isField {
			parts = append(parts, s.rewrite(parent, inner))
		} else if field := s.rewriteField(parent, name, inner); field != nil {
			parts = append(parts, field)
		}
	}
	return slices.Concat(value[:1], bytes.Join(parts, []byte(",")), value[len(value)-1:])
}

// rewriteField returns a field as "name":value, or nil to leave it out.
func (s style) rewriteField(parent, name string, value json.RawMessage) []byte {
	label, ok := s.names[parent+"."+name]
	if !ok {
		label, ok = s.names[name]
	}
	switch {
	case !ok:
		label = strings.ReplaceAll(name, "_", " ")
	case label == omit:
		return nil
	}
	if format := s.values[name]; format != nil {
		if text := format(value); text != "" {
			value = quote(text)
		}
	}
	return slices.Concat(quote(label), []byte(":"), s.rewrite(name, value))
}

func quote(s string) []byte {
	text, _ := json.Marshal(s) // a string cannot fail
	return text
}
