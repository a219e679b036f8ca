package rpc

import (
	"slices"
	"time"

	"weensydb/machine"
)

// Lease is how long the name service keeps a registration that is not renewed.
const Lease = 30 * time.Millisecond

// Names is the name service for one service. It needs no log: after a restart, the servers'
// renewals rebuild its state.
type Names struct {
	Servers []Binding `json:"servers"` // in the order of registration
}

// Step registers a server, answers a LOOKUP, or removes a server whose lease has expired. Each
// lease is a timer with the name of its server.
func (n *Names) Step(e machine.Event) (out machine.Effects) {
	switch kind, m := receive(e); {
	case e.Timer != "":
		n.Servers = slices.DeleteFunc(n.Servers, func(b Binding) bool { return leaseOf(b.Server) == e.Timer })
		out.Notify = []any{"the " + e.Timer + " has expired"}
	case kind == "REGISTER":
		if i := slices.IndexFunc(n.Servers, func(b Binding) bool { return b.Server == e.Msg.From }); i >= 0 {
			n.Servers[i].Incarnation = m.Incarnation
		} else {
			n.Servers = append(n.Servers, Binding{e.Msg.From, m.Incarnation})
		}
		out.Timers = []machine.Timer{{Name: leaseOf(e.Msg.From), After: Lease}}
	case kind == "LOOKUP" && len(n.Servers) > 0:
		send(&out, e.Msg.From, "FOUND", body{ID: m.ID, Binding: n.Servers[0]})
	}
	return out
}

func leaseOf(server machine.NodeID) string { return "lease of server " + string(server) }

// State implements machine.Machine.
func (n *Names) State() any { return n.Clone() }

// Clone implements machine.Machine.
func (n *Names) Clone() machine.Machine { return &Names{slices.Clone(n.Servers)} }
