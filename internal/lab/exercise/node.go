package exercise

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"weensydb/machine"
)

// A node is a protocol core whose steps a solution computes.
type node struct {
	solution    *solution
	id          machine.NodeID
	fixedRandom bool   // see run
	state       string // JSON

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

// describeRecord returns a record without the quotes of JSON, which is shorter.
func describeRecord(_ machine.NodeID, record []byte) string {
	return strings.ReplaceAll(string(record), `"`, "")
}

func (n *node) State() any             { return json.RawMessage(n.state) }
func (n *node) Clone() machine.Machine { clone := *n; return &clone }

func (n *node) Step(e machine.Event) (out machine.Effects) {
	if command, ok := e.Cmd.(signal); ok {
		n.command, n.notices = command, 0
	}
	n.event, n.answer = e, n.solution.answer(n.input(e))
	n.solution.runSize += n.size
	if n.problem != nil {
		return out
	}
	if n.reply.State != nil {
		n.state = string(n.reply.State)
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

// input returns what the solution is told of an event.
func (n *node) input(e machine.Event) input {
	in := input{node: number(n.id), state: n.state}
	if n.fixedRandom {
		in.random = 3 * in.node
	} else if n.solution.exercise.random {
		in.random = int(e.Rand % 10)
	}
	switch {
	case e.Recovered != nil:
		in.kind, in.data = "start", string(bytes.Join(e.Recovered, []byte(",")))
	case e.Msg != nil:
		in.kind, in.name, in.number, in.data = "message", e.Msg.Kind, number(e.Msg.From), string(e.Msg.Body)
	case e.Cmd != nil:
		in.kind, in.name, in.number = "command", n.command.Name, n.command.Value
	default:
		in.kind, in.name = "timer", e.Timer
	}
	return in
}
