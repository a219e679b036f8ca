package network

import (
	"time"

	"weensydb/machine"
)

// Request is the command to send data down through the layers.
type Request string

// String returns the label in a trace.
func (r Request) String() string { return "send " + quote(string(r)) }

// Envelope is data inside the headers that the layers have added.
type Envelope struct {
	MAC   string `json:"MAC,omitempty"`   // link layer: this hop
	IP    string `json:"IP,omitempty"`    // network layer: from host to host
	Ports string `json:"ports,omitempty"` // transport layer: from program to program
	Data  string `json:"data,omitempty"`
}

// The layers of a Stack, and the timers that move its envelope from one to the next.
const (
	applicationLayer = "application"
	transportLayer   = "transport"
	networkLayer     = "network"
	linkLayer        = "link"

	down, up  = "one layer down", "one layer up"
	layerTime = time.Millisecond
)

// Stack is the layers of a host or a router. It handles one envelope at a time, one layer per step.
type Stack struct {
	Headers Envelope       `json:"-"` // that it adds
	Next    machine.NodeID `json:"-"` // the next hop; empty at the destination

	Layer string `json:"layer,omitempty"` // that has the envelope
	Envelope
}

// Step implements machine.Machine.
func (s *Stack) Step(e machine.Event) (out machine.Effects) {
	var direction string
	data, requested := e.Cmd.(Request)
	switch envelope, arrives := arrivedJSON[Envelope](e); {
	case requested:
		s.Layer, s.Envelope, direction = applicationLayer, Envelope{Data: string(data)}, down
	case arrives:
		s.Layer, s.Envelope, direction = linkLayer, envelope, up
	case e.Timer == down:
		direction = s.descend(&out)
	case e.Timer == up:
		direction = s.ascend(&out)
	}
	if direction != "" {
		out.Timers = []machine.Timer{{Name: direction, After: layerTime}}
	}
	return out
}

// descend passes the envelope to the layer below, which adds its header. It returns the
// direction in which the envelope moves next, if any.
func (s *Stack) descend(out *machine.Effects) string {
	switch s.Layer {
	case applicationLayer:
		s.Layer, s.Ports = transportLayer, s.Headers.Ports
	case transportLayer:
		s.Layer, s.IP = networkLayer, s.Headers.IP
	case networkLayer:
		s.Layer, s.MAC = linkLayer, s.Headers.MAC
		sendJSON(out, s.Next, kindFrame, s.Envelope)
		return ""
	}
	return down
}

// ascend removes the header of the current layer, and passes the rest to the layer above.
// A router turns back at the network layer: it never reads the ports or the data.
func (s *Stack) ascend(out *machine.Effects) string {
	switch s.Layer {
	case linkLayer:
		s.Layer, s.MAC = networkLayer, ""
		if isRouter := s.Next != ""; isRouter {
			return down
		}
	case networkLayer:
		s.Layer, s.IP = transportLayer, ""
	case transportLayer:
		s.Layer, s.Ports = applicationLayer, ""
		notify(out, Received{Data: s.Data})
		return ""
	}
	return up
}

// State implements machine.Machine.
func (s *Stack) State() any { return *s }

// Clone implements machine.Machine.
func (s *Stack) Clone() machine.Machine { return new(*s) }
