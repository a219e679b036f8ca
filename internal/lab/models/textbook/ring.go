package textbook

import (
	"time"

	"weensydb/internal/protocols/mutex"
	"weensydb/machine"
)

// idle is how long a node keeps a token that it does not need.
const idle = 2 * time.Millisecond

// Ring is a node of Le Lann's token ring.
type Ring struct {
	program
	token bool

	Next  machine.NodeID
	First bool // it creates the token when it starts

	// Timeout, if positive, makes the node create another token when the last one has not
	// returned for that long. This is unsafe: the old token may only be late.
	Timeout time.Duration
}

// Step enters the critical section if the node has the token and wants the lock. Otherwise the
// token moves on to the next node.
func (r *Ring) Step(e machine.Event) (out machine.Effects) {
	switch cmd := e.Cmd.(type) {
	case mutex.Acquire:
		r.Status, r.wish = wanted, cmd
	case mutex.Release:
		r.Status = released
		r.pass(&out)
	}
	if e.Recovered != nil {
		r.Status = released
	}
	creates := e.Recovered != nil && r.First || e.Timer == "no token"
	receives := e.Msg != nil && e.Msg.Kind == "TOKEN"
	if creates || receives {
		r.token = true
		out.Timers = []machine.Timer{{Name: "pass the token", After: idle}}
	}
	switch {
	case r.token && r.Status == wanted:
		r.enter(&out)
	case r.token && r.Status == released && e.Timer == "pass the token":
		r.pass(&out)
	}
	return out
}

// pass sends the token on. A node with a timeout creates a new token if this one does not return.
func (r *Ring) pass(out *machine.Effects) {
	r.token = false
	out.Send = []machine.Msg{{To: r.Next, Kind: "TOKEN"}}
	if r.Timeout > 0 {
		out.Timers = []machine.Timer{{Name: "no token", After: r.Timeout}}
	}
}

// State implements machine.Machine.
func (r *Ring) State() any {
	return struct {
		program
		Token bool `json:"token"`
	}{r.program, r.token}
}

// Clone implements machine.Machine.
func (r *Ring) Clone() machine.Machine { return new(*r) }
