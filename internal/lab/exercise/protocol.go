package exercise

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

const (
	maxLine    = 256 << 10 // bytes of a reply
	maxEffects = 100       // of one event
	maxName    = 32        // bytes of the name of a message or a timer
	maxTimer   = 3_600_000 // milliseconds
)

// An event is a line to a solution, without its id.
type event struct {
	Node   int             `json:"node"`
	Nodes  []int           `json:"nodes"`
	Type   string          `json:"type"`
	Name   string          `json:"name,omitempty"`
	Value  *int            `json:"value,omitempty"`
	From   int             `json:"from,omitempty"`
	Body   json.RawMessage `json:"body,omitempty"`
	Log    json.RawMessage `json:"log,omitempty"`
	Random *int            `json:"random,omitempty"`
	State  json.RawMessage `json:"state"`
}

// An input is an event in a form that can be the key of a map.
type input struct {
	node, random int
	kind, name   string
	number       int    // the value of a command, or the sender of a message
	data         string // the body of a message, or the records of the log with commas between them
	state        string
}

// encode returns the line for an input.
func (e *Exercise) encode(in input) string {
	line := event{Node: in.node, Type: in.kind, Name: in.name, State: []byte(in.state)}
	for i := range e.nodes {
		line.Nodes = append(line.Nodes, i+1)
	}
	if e.random {
		line.Random = &in.random
	}
	switch in.kind {
	case "start":
		line.Log = []byte("[" + in.data + "]")
	case "message":
		line.From, line.Body = in.number, []byte(cmp.Or(in.data, "{}"))
	case "command":
		line.Value = &in.number
	}
	text, _ := json.Marshal(line) // its raw parts come from valid replies
	return string(text)
}

// A reply is a line from a solution.
type reply struct {
	ID      int               `json:"id,omitempty"`
	State   json.RawMessage   `json:"state,omitempty"`
	Persist []json.RawMessage `json:"persist,omitempty"`
	Send    []message         `json:"send,omitempty"`
	Timers  []timer           `json:"timers,omitempty"`
	Notify  []signal          `json:"notify,omitempty"`
}

type message struct {
	To   int             `json:"to"`
	Name string          `json:"name"`
	Body json.RawMessage `json:"body,omitempty"`
}

type timer struct {
	Name string  `json:"name"`
	MS   float64 `json:"ms"`
}

// A signal is a command from a node's program, or a notice to it.
type signal struct {
	Name  string `json:"name"`
	Value int    `json:"value"`
}

func (s signal) String() string {
	if s.Value == 0 && s.Name != stamp {
		return s.Name
	}
	return fmt.Sprint(s.Name, " ", s.Value)
}

// parseReply reads the reply to the event with an id. The result has no id.
func (e *Exercise) parseReply(line []byte, id int) (r reply, err *Problem) {
	if !json.Valid(line) {
		return r, problem(Invalid, "the output %.200q is not a line of JSON; print diagnostics to standard error", line)
	}
	d := json.NewDecoder(bytes.NewReader(line))
	d.DisallowUnknownFields()
	if err := d.Decode(&r); err != nil {
		if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
			err = fmt.Errorf("%s cannot be a JSON %s", strings.TrimSuffix("reply."+wrong.Field, "."), wrong.Value)
		}
		return r, problem(Invalid, "%s, in %.200s", strings.TrimPrefix(err.Error(), "json: "), line)
	}
	switch effects := len(r.Persist) + len(r.Send) + len(r.Timers) + len(r.Notify); {
	case r.ID > 0 && r.ID < id:
		return r, problem(Floods, "more than one reply to an event")
	case r.ID != id:
		return r, problem(Invalid, "the reply %.200s does not repeat the event's id", line)
	case effects > maxEffects:
		return r, problem(Floods, "%d effects of one event; the limit is %d", effects, maxEffects)
	}
	r.ID = 0
	return r, e.checkEffects(r)
}

func (e *Exercise) checkEffects(r reply) *Problem {
	const badName = "the name %.40q of a %s must be 1 to %d letters, digits, - or _"
	for _, m := range r.Send {
		if m.To < 1 || m.To > e.nodes {
			return problem(Invalid, "a message to node %d; the nodes are 1 to %d", m.To, e.nodes)
		} else if !isName(m.Name) {
			return problem(Invalid, badName, m.Name, "message", maxName)
		}
	}
	for _, t := range r.Timers {
		if t.MS > maxTimer {
			return problem(Invalid, "a timer of %v ms; the limit is %d", t.MS, maxTimer)
		} else if !isName(t.Name) {
			return problem(Invalid, badName, t.Name, "timer", maxName)
		}
	}
	for _, n := range r.Notify {
		if !slices.Contains(e.notices, n.Name) {
			return problem(Invalid, "the notice %.40q; the exercise %s has %s", n.Name, e.Name, strings.Join(e.notices, ", "))
		}
	}
	return nil
}

func isName(s string) bool {
	return s != "" && len(s) <= maxName && strings.Trim(s, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_") == ""
}

// canonical returns the reply with the keys of its objects sorted, since their order means nothing.
func (r reply) canonical() string {
	text, _ := json.Marshal(r)
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	var value any // a state has any shape
	d.Decode(&value)
	text, _ = json.Marshal(value)
	return string(text)
}
