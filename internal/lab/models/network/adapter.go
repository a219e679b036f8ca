package network

import (
	"encoding/json"
	"slices"

	"weensydb/machine"
)

// The cores of adapter.go, ports.go and layers.go each show one idea. Their messages have only
// the header fields which that idea needs, and are not Packets.
const kindFrame = "FRAME"

func sendJSON[T any](out *machine.Effects, to machine.NodeID, kind string, body T) {
	encoded, _ := json.Marshal(body) // numbers and strings cannot fail
	out.Send = append(out.Send, machine.Msg{To: to, Kind: kind, Body: encoded})
}

// arrivedJSON returns the body of an event's message, if it has one.
func arrivedJSON[T any](e machine.Event) (body T, ok bool) {
	ok = e.Msg != nil && json.Unmarshal(e.Msg.Body, &body) == nil
	return body, ok
}

// Frame is the command to send data to an Ethernet address, and the body of the messages.
type Frame struct {
	To   string `json:"to MAC"`
	Data string `json:"data"`
}

// String returns the label in a trace.
func (f Frame) String() string { return "send " + quote(f.Data) + " to MAC " + f.To }

// Adapter connects a host to a shared cable.
type Adapter struct {
	Others []machine.NodeID `json:"-"` // on the same cable

	MAC     string   `json:"MAC"`
	Kept    []string `json:"kept"`
	Ignored int      `json:"ignored"`
}

// Step sends or receives a frame. The cable carries every frame to all adapters, and each keeps
// only the frames that have its own address in their header.
func (a *Adapter) Step(e machine.Event) (out machine.Effects) {
	if frame, ok := e.Cmd.(Frame); ok {
		for _, other := range a.Others {
			sendJSON(&out, other, kindFrame, frame)
		}
	}
	switch frame, ok := arrivedJSON[Frame](e); {
	case !ok:
	case frame.To == a.MAC:
		a.Kept = append(slices.Clip(a.Kept), frame.Data)
		notify(&out, Received{Data: frame.Data})
	default:
		a.Ignored++
		notify(&out, "ignores a frame for MAC "+frame.To)
	}
	return out
}

// State implements machine.Machine.
func (a *Adapter) State() any { return *a }

// Clone implements machine.Machine.
func (a *Adapter) Clone() machine.Machine { return new(*a) }
