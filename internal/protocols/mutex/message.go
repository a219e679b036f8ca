package mutex

import (
	"encoding/json"

	"weensydb/internal/protocols/clock"
	"weensydb/machine"
)

// The kinds of messages.
const (
	Request = "REQUEST" // may I enter?
	Reply   = "REPLY"   // you may
	Beat    = "BEAT"    // of a Member: I am here
)

// content is the Body of a message, as JSON.
type content struct {
	Lock string        `json:"lock,omitempty"`
	Time clock.Lamport `json:"time,omitempty"` // of the request that this is, or that it replies to

	Presence *presence `json:"presence,omitempty"` // of a Member
}

// A letter is a message whose content can still change.
type letter struct {
	to   machine.NodeID
	kind string
	content
}

// maxClock is the latest time that is believed. It leaves the clock, and a fence,
// room that nobody can use up.
const maxClock = 1 << 55

// read returns the content of a message, and whether it makes sense.
func read(m *machine.Msg) (c content, ok bool) {
	if json.Unmarshal(m.Body, &c) != nil || m.Clock > maxClock || uint64(c.Time) > maxClock {
		return c, false
	}
	switch m.Kind {
	case Request, Reply:
		return c, isName(c.Lock)
	case Beat:
		return c, c.Lock == ""
	}
	return c, false
}

func (l *letter) message(from machine.NodeID, at clock.Lamport) machine.Msg {
	body, err := json.Marshal(l.content)
	if err != nil {
		panic("cannot encode a message as JSON: " + err.Error()) // it has numbers and names only
	}
	return machine.Msg{From: from, To: l.to, Kind: l.kind, Clock: uint64(at), Body: body}
}
