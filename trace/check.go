package trace

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"weensydb/internal/protocols/clock"
	"weensydb/machine"
)

// maxNodes keeps the vectors of a trace short: each event has one.
const maxNodes = 1000

// Check returns what is wrong with a trace, or nil. All that writes one checks it
// first, and so does Read.
func (t Trace) Check() error {
	var c checker
	if err := c.header(t.Header); err != nil {
		return err
	}
	for i, e := range t.Events {
		if err := c.event(e); err != nil {
			return fmt.Errorf("event %d: %w", i+1, err)
		}
	}
	return nil
}

// checker looks at a trace from its beginning.
type checker struct {
	nodes map[machine.NodeID]int // their numbers
	count []uint64               // of events, by node
	last  []clock.Vector         // by node
	seq   uint64
	time  time.Duration
}

func (c *checker) header(h Header) error {
	switch {
	case h.Version != 1:
		return fmt.Errorf("unsupported version %d, expected 1", h.Version)
	case len(h.Nodes) == 0 || len(h.Nodes) > maxNodes:
		return fmt.Errorf("%d nodes, expected 1 to %d", len(h.Nodes), maxNodes)
	}
	c.nodes, c.count, c.last = map[machine.NodeID]int{}, make([]uint64, len(h.Nodes)), make([]clock.Vector, len(h.Nodes))
	for i, n := range h.Nodes {
		if n == "" || c.has(n) {
			return fmt.Errorf("empty or duplicate node name %q", n)
		}
		c.nodes[n] = i
	}
	for _, n := range h.Faulty {
		if !c.has(n) {
			return fmt.Errorf("unknown faulty node %q", n)
		}
	}
	return nil
}

func (c *checker) has(n machine.NodeID) bool {
	_, ok := c.nodes[n]
	return ok
}

func (c *checker) event(e Event) error {
	withMessage := slices.Contains([]Kind{Send, Receive, Lose}, e.Kind)
	switch {
	case e.Seq != c.seq+1:
		return fmt.Errorf("unexpected sequence number %d", e.Seq)
	case e.Time < c.time:
		return fmt.Errorf("time %v is before the previous event", e.Time)
	case e.Node != "" && !c.has(e.Node):
		return fmt.Errorf("unknown node %q", e.Node)
	case e.Kind == "":
		return errors.New("missing event kind")
	case withMessage != (e.Message != nil):
		return fmt.Errorf("event kind %s does not match its message field (present: %t)", e.Kind, e.Message != nil)
	case withMessage && !(c.has(e.Message.From) && c.has(e.Message.To)):
		return fmt.Errorf("unknown node in a message from %q to %q", e.Message.From, e.Message.To)
	}
	c.seq, c.time = e.Seq, e.Time
	return c.vector(e)
}

// vector wants a vector that counts each event of its node, forgets nothing, and
// knows of no event that is still to come: ShiViz refuses all others.
func (c *checker) vector(e Event) error {
	if e.Node == "" {
		if e.Vector != nil {
			return errors.New("vector clock without a node")
		}
		return nil
	}
	i := c.nodes[e.Node]
	c.count[i]++
	sound := i < len(e.Vector) && e.Vector[i] == c.count[i] && len(e.Vector) <= len(c.nodes) && c.last[i].Before(e.Vector)
	for node, n := range e.Vector {
		sound = sound && n <= c.count[node]
	}
	if !sound {
		return fmt.Errorf("vector clock %v cannot follow %v", e.Vector, c.last[i])
	}
	c.last[i] = e.Vector
	return nil
}
