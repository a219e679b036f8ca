package clocks

import (
	"encoding/json"
	"strconv"
	"time"

	"weensydb/machine"
)

// Action is an event of a process: a send, a receipt, or else a local event.
// Sends and local events are the commands of a Process.
type Action struct {
	Name     string // of the message or the local event
	To, From machine.NodeID
}

// String returns the label in a trace.
func (a Action) String() string {
	switch {
	case a.To != "":
		return "send " + a.Name
	case a.From != "":
		return "receive " + a.Name
	}
	return a.Name
}

// Stamped is the notice of an event and its timestamp.
type Stamped[C Clock[C]] struct {
	Action
	Time C
}

// String returns the label in a trace.
func (s Stamped[C]) String() string {
	return strconv.Quote(s.Action.String()) + " at " + s.Time.String()
}

// Process timestamps its events, and sends the timestamp with each message.
type Process[C Clock[C]] struct {
	latest  Stamped[C]
	started time.Duration
}

// NewProcess returns a process whose clock starts at zero.
func NewProcess[C Clock[C]](zero C) *Process[C] { return &Process[C]{latest: Stamped[C]{Time: zero}} }

// Step implements machine.Machine.
func (p *Process[C]) Step(e machine.Event) (out machine.Effects) {
	if e.Recovered != nil {
		p.started = e.Now
	}
	now, previous := e.Now-p.started, p.latest
	if action, ok := e.Cmd.(Action); ok {
		p.latest = Stamped[C]{action, previous.Time.Tick(now)}
		out.Notify = []any{p.latest}
		if action.To != "" {
			body, _ := json.Marshal(p.latest) // plain data cannot fail
			out.Send = []machine.Msg{{To: action.To, Kind: action.Name, Body: body}}
		}
	}
	var sent Stamped[C]
	if e.Msg != nil && json.Unmarshal(e.Msg.Body, &sent) == nil {
		receipt := Action{Name: sent.Name, From: e.Msg.From}
		p.latest = Stamped[C]{receipt, previous.Time.Receive(now, sent.Time)}
		out.Notify = []any{p.latest}
		if !previous.Time.Before(sent.Time) && !sent.Time.Before(previous.Time) {
			out.Notify = append(out.Notify, previous.String()+" is concurrent with "+sent.String())
		}
	}
	return out
}

// State implements machine.Machine.
func (p *Process[C]) State() any { return map[string]string{"clock": p.latest.Time.String()} }

// Clone implements machine.Machine.
func (p *Process[C]) Clone() machine.Machine { return new(*p) }

// Describe returns the timestamp in the body of a message.
func Describe[C Clock[C]](body []byte) string {
	var sent Stamped[C]
	if json.Unmarshal(body, &sent) != nil {
		return ""
	}
	return "timestamp " + sent.Time.String()
}
