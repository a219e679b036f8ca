// Package textbook has two mutual exclusion algorithms as they are first taught, for one
// lock and without fault tolerance. They take the commands of package internal/protocols/mutex, which
// has the versions for real use. They issue no fencing tokens.
package textbook

import (
	"slices"
	"time"

	"weensydb/internal/protocols/mutex"
	"weensydb/machine"
)

// program is a node's view of the program that wants the lock.
type program struct {
	Status string `json:"state"` // RELEASED, WANTED or HELD
	wish   mutex.Acquire
}

const released, wanted, held = "RELEASED", "WANTED", "HELD"

func (p *program) enter(out *machine.Effects) {
	p.Status = held
	out.Notify = append(out.Notify, mutex.Granted{Lock: p.wish.Lock, Caller: p.wish.Caller})
}

// Holds reports whether the node is in its critical section.
func (p *program) Holds(string, time.Duration) bool { return p.Status == held }

// Client is a node that asks a Coordinator for the lock.
type Client struct {
	program
	coordinator machine.NodeID
}

// NewClient returns a client of this coordinator.
func NewClient(coordinator machine.NodeID) *Client {
	return &Client{program{Status: released}, coordinator}
}

// Step sends REQUEST to the coordinator, enters the critical section on REPLY, and sends RELEASE
// on leaving it.
func (c *Client) Step(e machine.Event) (out machine.Effects) {
	switch cmd := e.Cmd.(type) {
	case mutex.Acquire:
		c.Status, c.wish = wanted, cmd
		out.Send = []machine.Msg{{To: c.coordinator, Kind: "REQUEST"}}
	case mutex.Release:
		c.Status = released
		out.Send = []machine.Msg{{To: c.coordinator, Kind: "RELEASE"}}
	}
	if e.Msg != nil && e.Msg.Kind == "REPLY" && c.Status == wanted {
		c.enter(&out)
	}
	return out
}

// State implements machine.Machine.
func (c *Client) State() any { return c.program }

// Clone implements machine.Machine.
func (c *Client) Clone() machine.Machine { return new(*c) }

// Coordinator grants the lock in the order in which requests arrive.
type Coordinator struct {
	Queue []machine.NodeID `json:"queue"` // the first node holds the lock
}

// Step queues a REQUEST or handles a RELEASE. The first node in the queue holds the lock, and
// gets a REPLY when it reaches that place.
func (c *Coordinator) Step(e machine.Event) (out machine.Effects) {
	switch {
	case e.Msg == nil:
	case e.Msg.Kind == "REQUEST":
		if c.Queue = append(c.Queue, e.Msg.From); len(c.Queue) == 1 {
			out.Send = []machine.Msg{{To: c.Queue[0], Kind: "REPLY"}}
		}
	case e.Msg.Kind == "RELEASE" && len(c.Queue) > 0 && c.Queue[0] == e.Msg.From:
		if c.Queue = c.Queue[1:]; len(c.Queue) > 0 {
			out.Send = []machine.Msg{{To: c.Queue[0], Kind: "REPLY"}}
		}
	}
	return out
}

// State implements machine.Machine.
func (c *Coordinator) State() any { return c.Clone() }

// Clone implements machine.Machine.
func (c *Coordinator) Clone() machine.Machine { return &Coordinator{slices.Clone(c.Queue)} }
