package network

import (
	"slices"
	"strconv"
	"time"

	"weensydb/machine"
)

// The timing of the bus. A slot is longer than a round trip.
const (
	Propagation = 400 * time.Microsecond // between any two stations
	Slot        = time.Millisecond
	MaxAttempts = 16
	maxExponent = 10
)

// A signal on the bus begins with a PREAMBLE. It ends with a DATAGRAM, which stands for the last
// bit of a complete frame, or with a JAM. All other stations hear it.
const (
	KindPreamble = "PREAMBLE"
	KindJam      = "JAM"
)

// What a channel carries, if not the traffic of one node.
const (
	idle      = "idle"
	collision = "collision"
)

// Station shares a bus with others by CSMA/CD. It takes Datagram commands, and reports Received,
// GaveUp and Garbled.
type Station struct {
	Addr      Addr
	Others    []machine.NodeID
	FrameTime time.Duration
	Fixed     bool // a bug: it always backs off for one slot
	Monitor   bool // its state shows what the bus carries

	queue      []Datagram
	sending    bool
	backingOff bool
	collisions int              // of the first frame in the queue
	hears      []machine.NodeID // the carrier sense
	garbled    bool             // signals have overlapped since the bus was last quiet
}

// GaveUp is the notice that a frame has collided MaxAttempts times.
type GaveUp struct{}

// String returns the label in a trace.
func (GaveUp) String() string { return "gives up after " + strconv.Itoa(MaxAttempts) + " collisions" }

// Garbled is the notice that a frame has collided although its sender completed it.
type Garbled struct{ From machine.NodeID }

// String returns the label in a trace.
func (g Garbled) String() string { return "a collision has destroyed the frame from " + string(g.From) }

// Step implements machine.Machine.
func (s *Station) Step(e machine.Event) (out machine.Effects) {
	switch d, ok := e.Cmd.(Datagram); {
	case ok:
		s.queue = append(s.queue, d)
	case e.Msg != nil:
		s.hear(e, &out)
	case e.Timer == "back-off":
		s.backingOff = false
	case e.Timer == "carrier lost": // its sender has crashed
		s.hears, s.garbled = nil, false
	case e.Timer == "last bit":
		p := s.queue[0].packet()
		p.From.Addr, p.FromMAC, p.ToMAC, p.TTL = s.Addr, s.Addr.MAC(), p.To.Addr.MAC(), defaultTTL
		p.seal()
		s.broadcast(p.Kind, p.body(), &out)
		s.queue, s.sending, s.collisions = s.queue[1:], false, 0
	}
	if s.sending && len(s.hears) > 0 {
		s.collide(e.Rand, &out)
	}
	if len(s.queue) > 0 && !s.sending && !s.backingOff && len(s.hears) == 0 {
		s.sending = true
		s.broadcast(KindPreamble, nil, &out)
		out.Timers = append(out.Timers, machine.Timer{Name: "last bit", After: s.FrameTime})
	}
	return out
}

// hear notes the start or the end of another station's signal.
func (s *Station) hear(e machine.Event, out *machine.Effects) {
	from := e.Msg.From
	s.hears = slices.DeleteFunc(s.hears, func(n machine.NodeID) bool { return n == from })
	if e.Msg.Kind == KindPreamble {
		s.hears = append(s.hears, from)
		out.Timers = append(out.Timers, machine.Timer{Name: "carrier lost", After: s.FrameTime + Slot})
	} else if len(s.hears) == 0 {
		out.Timers = append(out.Timers, machine.Timer{Name: "carrier lost", After: -1})
	}
	if p, ok := arrived(e); ok && p.ToMAC == s.Addr.MAC() {
		if s.garbled {
			notify(out, Garbled{from})
		} else {
			notify(out, Received{p.From, p.Data})
		}
	}
	s.garbled = len(s.hears) > 1 || s.garbled && len(s.hears) > 0
}

// collide aborts the frame. After collision n, the station waits for a random number of slots
// below 2^min(n, 10).
func (s *Station) collide(random uint64, out *machine.Effects) {
	s.sending = false
	s.broadcast(KindJam, nil, out)
	out.Timers = append(out.Timers, machine.Timer{Name: "last bit", After: -1})
	if s.collisions++; s.collisions == MaxAttempts {
		s.queue, s.collisions = s.queue[1:], 0
		notify(out, GaveUp{})
		return
	}
	slots := random % (1 << min(s.collisions, maxExponent))
	if s.Fixed {
		slots = 1
	}
	wait := time.Duration(slots) * Slot
	s.backingOff = true
	out.Timers = append(out.Timers, machine.Timer{Name: "back-off", After: wait})
	notify(out, "collision "+strconv.Itoa(s.collisions)+", backs off for "+wait.String())
}

func (s *Station) broadcast(kind string, body []byte, out *machine.Effects) {
	for _, other := range s.Others {
		out.Send = append(out.Send, machine.Msg{To: other, Kind: kind, Body: body})
	}
}

// State implements machine.Machine.
func (s *Station) State() any {
	if s.Monitor {
		carrying := idle
		if s.garbled {
			carrying = collision
		} else if len(s.hears) > 0 {
			carrying = string(s.hears[0])
		}
		return struct {
			Carrying []string `json:"carrying"`
		}{[]string{carrying}}
	}
	state := "IDLE"
	switch {
	case s.sending:
		state = "SENDING"
	case s.backingOff:
		state = "BACKING OFF"
	case len(s.queue) > 0:
		state = "DEFERRING"
	}
	return struct {
		State      string `json:"state"`
		Frames     int    `json:"frames"`
		Collisions int    `json:"collisions"`
	}{state, len(s.queue), s.collisions}
}

// Clone implements machine.Machine.
func (s *Station) Clone() machine.Machine {
	clone := *s
	clone.queue, clone.hears = slices.Clone(s.queue), slices.Clone(s.hears)
	return &clone
}
