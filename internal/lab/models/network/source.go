package network

import (
	"strconv"
	"time"

	"weensydb/machine"
)

// The traffic of a Source.
const (
	Bursts    = 3
	BurstSize = 4 // datagrams
	minPause  = 8 * time.Millisecond
	maxPause  = 32 * time.Millisecond
)

// Source sends bursts of datagrams, with random pauses before them.
type Source struct {
	Interface `json:"-"`
	To        Endpoint       `json:"-"`
	Circuit   machine.NodeID `json:"-"` // the Link on which it reserves a circuit first, if any

	Sent int `json:"bursts"`
}

// Step implements machine.Machine.
func (s *Source) Step(e machine.Event) (out machine.Effects) {
	switch {
	case e.Recovered != nil && s.Circuit != "":
		out.Send = []machine.Msg{{To: s.Circuit, Kind: kindSetup}}
	case e.Msg != nil && e.Msg.Kind == kindBusy:
		notify(&out, "the call is refused: all circuits are reserved")
	case e.Recovered != nil, e.Msg != nil && e.Msg.Kind == kindConnect:
		s.pause(e.Rand, &out)
	case e.Timer != "":
		s.Sent++
		for i := range BurstSize {
			s.send(Datagram{To: s.To, Data: s.Addr.String() + " burst " + strconv.Itoa(s.Sent) + "." + strconv.Itoa(i+1)}.packet(), &out)
		}
		s.pause(e.Rand, &out)
	}
	return out
}

// pause waits for the next burst, or ends the call after the last one.
func (s *Source) pause(random uint64, out *machine.Effects) {
	if s.Sent < Bursts {
		pause := minPause + time.Duration(random%uint64(maxPause-minPause)).Truncate(PacketTime)
		out.Timers = []machine.Timer{{Name: "burst", After: pause}}
	} else if s.Circuit != "" {
		out.Send = append(out.Send, machine.Msg{To: s.Circuit, Kind: kindRelease})
	}
}

// State implements machine.Machine.
func (s *Source) State() any { return *s }

// Clone implements machine.Machine.
func (s *Source) Clone() machine.Machine { return new(*s) }
