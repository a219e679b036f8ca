package exercise

import (
	"encoding/json"
	"slices"
	"strconv"
	"time"

	"weensydb/machine"
)

// A node is a protocol core whose steps a solution computes.
type node struct {
	solution *solution
	id       machine.NodeID
	state    json.RawMessage

	// For invariants:
	event   machine.Event // of the latest step
	answer                // to that event
	command signal        // the latest since the node started
	notices int           // given since that command
}

func nodeID(n int) machine.NodeID { return machine.NodeID(strconv.Itoa(n)) }

func number(id machine.NodeID) int {
	n, _ := strconv.Atoi(string(id))
	return n
}

func (n *node) State() any             { return n.state }
func (n *node) Clone() machine.Machine { clone := *n; return &clone }

func (n *node) Step(e machine.Event) (out machine.Effects) {
	if command, ok := e.Cmd.(signal); ok {
		n.command, n.notices = command, 0
	}
	n.event, n.answer = e, n.solution.answer(n.encode(e))
	if n.problem != nil {
		return out
	}
	if n.reply.State != nil {
		n.state = n.reply.State
	}
	n.notices += len(n.Notify)
	for _, record := range n.Persist {
		out.Persist = append(out.Persist, record)
	}
	for _, m := range n.Send {
		if string(m.Body) == "{}" { // the default, which a trace need not show
			m.Body = nil
		}
		out.Send = append(out.Send, machine.Msg{To: nodeID(m.To), Kind: m.Name, Body: m.Body, Clock: uint64(n.timestamp())})
	}
	for _, t := range n.Timers {
		out.Timers = append(out.Timers, machine.Timer{Name: t.Name, After: time.Duration(max(t.MS, -1) * float64(ms))})
	}
	for _, notice := range n.Notify {
		out.Notify = append(out.Notify, notice)
	}
	return out
}

// timestamp returns the Lamport time that the latest step reported, or 0.
func (n *node) timestamp() int {
	if i := slices.IndexFunc(n.Notify, func(s signal) bool { return s.Name == stamp }); i >= 0 {
		return n.Notify[i].Value
	}
	return 0
}

// waitsFor reports whether the latest command has this name, and no notice has answered it.
func (n *node) waitsFor(command string) bool { return n.command.Name == command && n.notices == 0 }

func (n *node) encode(e machine.Event) string {
	line := event{Node: number(n.id), State: n.state}
	for i := range n.solution.exercise.nodes {
		line.Nodes = append(line.Nodes, i+1)
	}
	if n.solution.exercise.random {
		line.Random = new(int(e.Rand % 10))
	}
	switch {
	case e.Recovered != nil:
		line.Type, line.Log = "start", []json.RawMessage{}
		for _, record := range e.Recovered {
			line.Log = append(line.Log, record)
		}
	case e.Msg != nil:
		line.Type, line.Name, line.From, line.Body = "message", e.Msg.Kind, number(e.Msg.From), e.Msg.Body
		if len(line.Body) == 0 {
			line.Body = []byte("{}")
		}
	case e.Cmd != nil:
		line.Type, line.Name, line.Value = "command", n.command.Name, &n.command.Value
	default:
		line.Type, line.Name = "timer", e.Timer
	}
	text, _ := json.Marshal(line) // its raw parts come from valid replies
	return string(text)
}
