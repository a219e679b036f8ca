package rpc

import (
	"slices"
	"strconv"

	"weensydb/machine"
)

// Max is the command to call the procedure max with these arguments.
type Max []uint16

// String is the label in a trace.
func (m Max) String() string { return "call max" + list(m) }

// Maximum is the notice that the call of max has returned.
type Maximum uint16

// String is the label in a trace.
func (m Maximum) String() string { return "max returned " + strconv.Itoa(int(m)) }

// Procedure is the caller or the callee of max. Each sees only a local call.
type Procedure struct {
	Call   string `json:"call,omitempty"`
	Result uint16 `json:"result,omitempty"`
}

// Step implements machine.Machine.
func (p *Procedure) Step(e machine.Event) (out machine.Effects) {
	switch arguments, ok := e.Cmd.(Max); {
	case ok:
		p.Call = "max" + list(arguments)
		pass(&out, ClientStubNode, "CALL", arguments...)
	case e.Msg == nil:
	case e.Msg.Kind == "CALL":
		arguments = valuesOf(e.Msg)
		p.Call, p.Result = "max"+list(arguments), slices.Max(arguments)
		pass(&out, ServerStubNode, "RETURN", p.Result)
	case e.Msg.Kind == "RETURN":
		p.Result = valuesOf(e.Msg)[0]
		out.Notify = []any{Maximum(p.Result)}
	}
	return out
}

// State implements machine.Machine.
func (p *Procedure) State() any { return *p }

// Clone implements machine.Machine.
func (p *Procedure) Clone() machine.Machine { return new(*p) }
