package generals

import (
	"strconv"
	"time"

	"weensydb/machine"
)

// Timeout is how long the proposer waits for an acknowledgement before a retransmission.
const Timeout = 5 * time.Millisecond

// Propose is the command that starts the exchange.
type Propose struct{}

// String is the label in a trace.
func (Propose) String() string { return "propose an attack at dawn" }

// Dawn is the command to decide.
type Dawn struct{}

// String is the label in a trace.
func (Dawn) String() string { return "dawn" }

// Ally is one of the two generals. Message 0 is ATTACK, and message i acknowledges message i-1,
// so the proposer sends the even numbers and the other general the odd ones.
type Ally struct {
	Peer    machine.NodeID `json:"-"`
	Acks    int            `json:"-"` // the number of the last message
	Needs   int            `json:"-"` // messages that he must receive to attack
	Retries int            `json:"-"` // retransmissions that the proposer may still make

	Received int   `json:"received"` // without duplicates
	Decided  Order `json:"decided,omitempty"`
}

// Step proposes the attack, resends after a timeout, or decides at dawn. A general attacks only
// if he has received every message that he expects.
func (a *Ally) Step(e machine.Event) (out machine.Effects) {
	switch {
	case a.Decided != "":
	case e.Cmd == Propose{}:
		a.send(&out, 0)
	case e.Cmd == Dawn{}:
		order := Retreat
		if a.Received >= a.Needs {
			order = Attack
		}
		tally := strconv.Itoa(a.Received) + " of " + strconv.Itoa(a.Needs)
		a.Decided = decide(&out, order, "received "+tally+" messages")
	case e.Timer != "":
		a.Retries--
		a.send(&out, 2*a.Received)
	case e.Msg != nil:
		a.receive(&out, e.Msg)
	}
	return out
}

// receive acknowledges message n with message n+1. Nothing acknowledges the last message, so its
// sender cannot know whether it arrived.
func (a *Ally) receive(out *machine.Effects, m *machine.Msg) {
	number, err := strconv.Atoi(string(m.Body))
	if err != nil || number < 0 {
		return
	}
	if number/2 == a.Received {
		a.Received++
		out.Timers = []machine.Timer{{Name: "timeout", After: -1}}
	} else if number%2 == 1 { // only the proposer's duplicates are answered again
		return
	}
	if number < a.Acks {
		a.send(out, number+1)
	}
}

func (a *Ally) send(out *machine.Effects, number int) {
	kind := "ACK"
	if number == 0 {
		kind = string(Attack)
	}
	out.Send = []machine.Msg{{To: a.Peer, Kind: kind, Body: []byte(strconv.Itoa(number))}}
	if a.Retries > 0 && number < a.Acks {
		out.Timers = []machine.Timer{{Name: "timeout", After: Timeout}}
	}
}

// State implements machine.Machine.
func (a *Ally) State() any { return *a }

// Clone implements machine.Machine.
func (a *Ally) Clone() machine.Machine { return new(*a) }
