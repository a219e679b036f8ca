package network

import (
	"maps"

	"weensydb/machine"
)

// Switch forwards Ethernet frames. It learns the port of each address from the frames that it
// receives, and floods a frame for an unknown address to all other ports.
type Switch struct {
	Ports []machine.NodeID
	Hub   bool // it learns nothing

	learned map[string]machine.NodeID // ports by MAC
}

// Step learns the sender's port, and forwards the frame to the addressee's port. If that is
// unknown, the frame goes to all other ports.
func (s *Switch) Step(e machine.Event) (out machine.Effects) {
	if e.Recovered != nil {
		s.learned = map[string]machine.NodeID{}
	}
	p, ok := arrived(e)
	if !ok {
		return out
	}
	if !s.Hub {
		s.learned[p.FromMAC.String()] = e.Msg.From
	}
	destination, known := s.learned[p.ToMAC.String()]
	if !known {
		notify(&out, "floods a frame for MAC "+p.ToMAC.String())
	}
	for _, port := range s.Ports {
		if port != e.Msg.From && (!known || port == destination) {
			p.sendTo(port, &out)
		}
	}
	return out
}

// State implements machine.Machine.
func (s *Switch) State() any {
	return struct {
		Learned map[string]machine.NodeID `json:"learned"`
	}{maps.Clone(s.learned)}
}

// Clone implements machine.Machine.
func (s *Switch) Clone() machine.Machine {
	clone := *s
	clone.learned = maps.Clone(s.learned)
	return &clone
}
