package mailbox

import (
	"strconv"

	"weensydb/machine"
)

// Double is the command to have the server double a number.
type Double int

// String returns the label in a trace.
func (d Double) String() string { return "ask to double " + strconv.Itoa(int(d)) }

// Answer is the notice that a client has received a reply.
type Answer struct{ Asked, Result int }

// String returns the label in a trace.
func (a Answer) String() string {
	return "asked to double " + strconv.Itoa(a.Asked) + ", got " + strconv.Itoa(a.Result)
}

// Client makes one request.
type Client struct {
	Requests machine.NodeID `json:"-"` // the server's mailbox
	Inbox    machine.NodeID `json:"-"` // where it expects the reply

	Status string `json:"state"`
	Asked  int    `json:"asked,omitempty"`
	Result int    `json:"result,omitempty"`
}

// Step sends a request that names a mailbox for the reply, and then waits at that mailbox.
func (c *Client) Step(e machine.Event) (out machine.Effects) {
	if number, ok := e.Cmd.(Double); ok {
		c.Status, c.Asked = "WAITING", int(number)
		send(&out, c.Requests, kindRequest, body{Double: c.Asked, ReplyTo: c.Inbox})
		receive(&out, c.Inbox)
	}
	if e.Msg != nil {
		c.Status, c.Result = "DONE", decode(*e.Msg).Result
		out.Notify = []any{Answer{c.Asked, c.Result}}
	}
	return out
}

// State implements machine.Machine.
func (c *Client) State() any { return *c }

// Clone implements machine.Machine.
func (c *Client) Clone() machine.Machine { return new(*c) }

// Server doubles numbers.
type Server struct {
	Requests machine.NodeID `json:"-"` // its mailbox

	Served int `json:"served"`
}

// Step answers a request to the mailbox that it names, and waits for the next request.
func (s *Server) Step(e machine.Event) (out machine.Effects) {
	if e.Msg != nil {
		request := decode(*e.Msg)
		s.Served++
		send(&out, request.ReplyTo, kindReply, body{Result: 2 * request.Double})
	}
	receive(&out, s.Requests)
	return out
}

// State implements machine.Machine.
func (s *Server) State() any { return *s }

// Clone implements machine.Machine.
func (s *Server) Clone() machine.Machine { return new(*s) }
