package mutex

import (
	"slices"
	"time"

	"weensydb/internal/protocols/clock"
	"weensydb/machine"
)

// Classic is a node of the algorithm as it was published. Its links lose nothing,
// and nobody crashes: otherwise everybody waits, for ever.
type Classic struct {
	self  machine.NodeID
	nodes []machine.NodeID // all, in the order of their names
	peers []machine.NodeID // who has to reply
	clock clock.Lamport
	locks []lock // those that its program wants or holds

	letters []letter // of this step
	notices []any
}

// NewClassic returns a node of a group of nodes, which self belongs to. They can be 256.
func NewClassic(self machine.NodeID, nodes []machine.NodeID) *Classic {
	nodes = append([]machine.NodeID{self}, nodes...)
	slices.Sort(nodes)
	nodes = slices.Compact(nodes)
	return &Classic{self: self, nodes: nodes, peers: others(nodes, self)}
}

func others(nodes []machine.NodeID, self machine.NodeID) []machine.NodeID {
	return slices.DeleteFunc(slices.Clone(nodes), func(id machine.NodeID) bool { return id == self })
}

// Step implements machine.Machine.
func (c *Classic) Step(e machine.Event) machine.Effects {
	switch {
	case e.Cmd != nil:
		c.clock.Tick()
		c.command(e.Cmd)
	case e.Msg != nil && slices.Contains(c.peers, e.Msg.From):
		if content, ok := read(e.Msg); ok {
			c.clock.Receive(clock.Lamport(e.Msg.Clock))
			c.receive(e.Msg.From, e.Msg.Kind, content)
		}
	}
	c.ask(0)
	c.enter()
	return c.effects()
}

func (c *Classic) command(cmd any) {
	switch cmd := cmd.(type) {
	case Acquire:
		if err := cmd.refusal(c.locks); err != nil {
			c.notices = append(c.notices, Lost{cmd.Lock, cmd.Caller, err})
			return
		}
		c.locks = append(c.locks, lock{Name: cmd.Lock, Caller: cmd.Caller, State: Released})
	case Release:
		if l := find(c.locks, cmd.Lock); l != nil && l.Caller == cmd.Caller {
			for _, r := range l.Deferred {
				c.reply(l.Name, r)
			}
			c.drop(l.Name)
		}
	}
}

func (c *Classic) drop(name string) {
	c.locks = slices.DeleteFunc(c.locks, func(l lock) bool { return l.Name == name })
}

// receive answers or defers a REQUEST, and counts a REPLY.
func (c *Classic) receive(from machine.NodeID, kind string, content content) {
	l := find(c.locks, content.Lock)
	switch kind {
	case Request:
		if r := (request{content.Time, from}); l == nil || l.asked(r) {
			c.reply(content.Lock, r)
		}
	case Reply:
		if l != nil {
			l.replied(from, content.Time)
		}
	}
}

func (c *Classic) reply(lock string, to request) {
	c.letters = append(c.letters, letter{to.Node, Reply, content{Lock: lock, Time: to.Time}})
}

// ask sends a timestamped REQUEST to every other node, for each lock that the program wants and
// that has not been requested yet.
func (c *Classic) ask(view uint64) {
	for i := range c.locks {
		if l := &c.locks[i]; l.State == Released {
			l.ask(request{c.clock, c.self}, c.peers)
			l.View = view
			for _, p := range l.Awaits {
				c.request(l, p)
			}
		}
	}
}

func (c *Classic) request(l *lock, peer machine.NodeID) {
	c.letters = append(c.letters, letter{peer, Request, content{Lock: l.Name, Time: l.Request.Time}})
}

// enter grants the program each lock for which all other nodes have replied.
func (c *Classic) enter() {
	for i := range c.locks {
		if l := &c.locks[i]; l.enter() {
			c.notices = append(c.notices, Granted{l.Name, l.Caller, c.fence(l.Request)})
		}
	}
}

// fence returns a number that has the order of requests: the time, and in its last
// 8 bits whose it is.
func (c *Classic) fence(r request) uint64 {
	return uint64(r.Time)<<8 | uint64(slices.Index(c.nodes, r.Node))
}

// effects returns what this step has brought about. A step is one event, and all its
// messages have its time.
func (c *Classic) effects() (out machine.Effects) {
	for i := range c.letters {
		out.Send = append(out.Send, c.letters[i].message(c.self, c.clock))
	}
	out.Notify = c.notices
	c.letters, c.notices = nil, nil
	return out
}

// State implements machine.Machine.
func (c *Classic) State() any {
	return struct {
		Clock clock.Lamport `json:"clock"`
		Locks []lock        `json:"locks"`
	}{c.clock, c.clone().locks}
}

// Clone implements machine.Machine.
func (c *Classic) Clone() machine.Machine { return c.clone() }

func (c *Classic) clone() *Classic {
	clone := *c
	clone.locks = make([]lock, len(c.locks))
	for i := range c.locks {
		clone.locks[i] = c.locks[i].clone()
	}
	return &clone
}

// Holds reports whether the node holds a lock, at any time. It is for those who watch.
func (c *Classic) Holds(lock string, _ time.Duration) bool {
	l := find(c.locks, lock)
	return l != nil && l.State == Held
}
