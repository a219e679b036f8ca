package byzantine

import (
	"errors"
	"slices"
	"strconv"

	"weensydb/machine"
)

// A Client takes Propose commands, and accepts a result when f+1 replicas report the same one.
type Client struct {
	*group
	last    *message // the latest request; durable
	waiting bool     // for the result of last
	view    uint64   // a guess, to find the primary
	replies []header // by replica
	queue   []string // values to propose after last
	foreign bool     // see ErrForeignLog
}

// NewClient returns the core of the client c.ID.
func NewClient(c Config) (*Client, error) {
	g, err := newGroup(c)
	if err != nil {
		return nil, err
	}
	if g.self < g.n {
		return nil, errors.New(strconv.Quote(string(c.ID)) + " is not a client")
	}
	return &Client{group: g, replies: make([]header, g.n)}, nil
}

// Step implements machine.Machine.
func (c *Client) Step(e machine.Event) (out machine.Effects) {
	switch p, proposes := e.Cmd.(Propose); {
	case c.foreign:
	case e.Recovered != nil:
		log, ok := c.readLog(e.Recovered)
		if c.foreign = !ok; c.foreign {
			out.Notify = []any{ErrForeignLog}
		} else if len(e.Recovered) == 0 {
			out.Persist = [][]byte{c.identity()}
		} else if len(log) > 0 {
			c.last, c.waiting = log[len(log)-1], true
			out = c.retransmit()
		}
	case e.Msg != nil && c.waiting:
		if m := c.open(e.Msg); m != nil && m.kind == reply && m.digest == c.last.hash() {
			out = c.onReply(m)
		}
	case e.Timer == retransmitTimer && c.waiting:
		out = c.retransmit()
	case proposes && len(p.Value) > MaxValue:
		out.Notify = []any{ErrTooLong}
	case proposes:
		c.queue = append(c.queue, p.Value)
	}
	if !c.waiting && len(c.queue) > 0 {
		m := message{header: header{kind: request, number: 1}, value: c.queue[0]}
		if c.last != nil {
			m.number += c.last.number
		}
		c.last, c.waiting, c.queue = c.sign(m), true, c.queue[1:]
		out.Persist = [][]byte{c.last.encode()}
		out.Send = []machine.Msg{c.envelope(c.primary(c.view), c.last)}
		out.Timers = []machine.Timer{c.retransmission()}
	}
	return out
}

// retransmit sends the request to all replicas, which makes the backups watch the primary.
func (c *Client) retransmit() machine.Effects {
	return machine.Effects{Send: c.envelopes(c.last), Timers: []machine.Timer{c.retransmission()}}
}

func (c *Client) onReply(m *message) machine.Effects {
	c.replies[m.from] = m.header
	matching, view := 0, m.view
	for _, h := range c.replies {
		if h.kind == reply && h.number == m.number {
			matching, view = matching+1, min(view, h.view)
		}
	}
	if matching <= c.f {
		return machine.Effects{}
	}
	c.waiting, c.view = false, max(c.view, view)
	clear(c.replies)
	return machine.Effects{Timers: []machine.Timer{{Name: retransmitTimer, After: -1}}, Notify: []any{Accepted{m.number, c.last.value}}}
}

// State implements machine.Machine.
func (c *Client) State() any {
	s := struct {
		View    uint64           `json:"view"`
		Waiting string           `json:"waiting,omitempty"`
		Replies []machine.NodeID `json:"replies,omitempty"`
	}{View: c.view}
	if c.waiting {
		s.Waiting = c.last.value
	}
	for i, h := range c.replies {
		if h.kind == reply {
			s.Replies = append(s.Replies, c.ids[i])
		}
	}
	return s
}

// Clone implements machine.Machine.
func (c *Client) Clone() machine.Machine {
	clone := *c
	clone.replies, clone.queue = slices.Clone(c.replies), slices.Clone(c.queue)
	return &clone
}

// Compact implements machine.Compactor.
func (c *Client) Compact() [][]byte {
	if c.last == nil {
		return [][]byte{c.identity()}
	}
	return [][]byte{c.identity(), c.last.encode()}
}
