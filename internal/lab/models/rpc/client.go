// Package rpc is remote procedure call over datagrams, after Birrell and Nelson, for one client
// and one procedure: a deposit, which is not idempotent.
//
//	client             server            names
//	  |                  |-- REGISTER ---->|   repeated, to renew a lease
//	  |-- LOOKUP --------|---------------->|   only when the client has no binding
//	  |<-----------------|-------- FOUND --|
//	  |-- CALL --------->|                     repeated after a timeout
//	  |<------- RESULT --|                     or STALE, if the server has restarted
package rpc

import (
	"encoding/json"
	"strconv"
	"time"

	"weensydb/machine"
)

// Timeout is how long a client waits for an answer.
const Timeout = 10 * time.Millisecond

// A Binding identifies one life of one server.
type Binding struct {
	Server      machine.NodeID `json:"server,omitempty"`
	Incarnation int            `json:"incarnation,omitempty"` // grows with each restart
}

// body is the content of every message. Each kind uses some of the fields.
type body struct {
	ID int `json:"id,omitempty"`
	Binding
	Balance int `json:"balance,omitempty"`
	Attempt int `json:"attempt,omitempty"`
}

func send(out *machine.Effects, to machine.NodeID, kind string, b body) {
	encoded, _ := json.Marshal(b) // numbers and strings cannot fail
	out.Send = append(out.Send, machine.Msg{To: to, Kind: kind, Body: encoded})
}

// receive returns the message of an event. Its kind is empty if there is no valid one.
func receive(e machine.Event) (kind string, b body) {
	if e.Msg == nil || json.Unmarshal(e.Msg.Body, &b) != nil {
		return "", body{}
	}
	return e.Msg.Kind, b
}

// Call is the command to make a deposit. IDs must increase, also across restarts of the client.
type Call struct{ ID int }

// String is the label in a trace.
func (c Call) String() string { return "call " + strconv.Itoa(c.ID) + ": deposit 1" }

// Outcome is what the caller learns about a call.
type Outcome string

// The outcomes of a call.
const (
	Returned    Outcome = "returned"
	NotExecuted Outcome = "not executed"
	Unknown     Outcome = "outcome unknown"
)

// Result is the notice that a call has ended.
type Result struct {
	ID      int
	Outcome Outcome
	Detail  string
}

// String is the label in a trace.
func (r Result) String() string {
	return "call " + strconv.Itoa(r.ID) + ": " + string(r.Outcome) + ", " + r.Detail
}

// The states of a Client.
const idle, binding, calling = "IDLE", "BINDING", "CALLING"

// Client is the client stub. It makes one call at a time.
type Client struct {
	Status string `json:"state"`
	Binding
	ID   int `json:"id"`   // of the current call
	Sent int `json:"sent"` // transmissions of its LOOKUP or CALL

	names    machine.NodeID
	attempts int
}

// NewClient returns a client that is bound to the first incarnation of a server. It sends a request
// up to attempts times; with 0 it sends it once and waits forever.
func NewClient(server machine.NodeID, attempts int) *Client {
	return &Client{Status: idle, Binding: Binding{server, 1}, attempts: attempts}
}

// NewDynamicClient returns a client that gets its bindings from a name service.
func NewDynamicClient(names machine.NodeID, attempts int) *Client {
	return &Client{Status: idle, names: names, attempts: attempts}
}

// Step implements machine.Machine.
func (c *Client) Step(e machine.Event) (out machine.Effects) {
	if call, ok := e.Cmd.(Call); ok {
		c.ID, c.Sent = call.ID, 0
		c.transmit(&out)
	}
	switch kind, m := receive(e); {
	case e.Timer != "":
		c.timeout(&out)
	case m.ID != c.ID: // the answer to an earlier call
	case kind == "FOUND" && c.Status == binding:
		c.Binding, c.Sent = m.Binding, 0
		c.transmit(&out)
	case kind == "RESULT" && c.Status == calling:
		c.finish(&out, Returned, "balance "+strconv.Itoa(m.Balance))
	case kind == "STALE" && c.Status == calling:
		c.Incarnation = m.Incarnation // for the next call; this one must not reach the new incarnation
		if c.Sent == 1 {
			c.finish(&out, NotExecuted, "stale binding")
		} else { // another transmission may have arrived before the restart
			c.finish(&out, Unknown, "stale binding")
		}
	}
	return out
}

// transmit sends the CALL, or a LOOKUP if the client has no binding.
func (c *Client) transmit(out *machine.Effects) {
	if c.Sent++; c.Server == "" {
		c.Status = binding
		send(out, c.names, "LOOKUP", body{ID: c.ID})
	} else {
		c.Status = calling
		send(out, c.Server, "CALL", body{ID: c.ID, Binding: Binding{Incarnation: c.Incarnation}})
	}
	if c.attempts > 0 {
		out.Timers = []machine.Timer{{Name: "timeout", After: Timeout}}
	}
}

// timeout sends the request again, or gives up. The client cannot tell a lost request from a lost
// reply, so it does not know whether an unanswered call was executed.
func (c *Client) timeout(out *machine.Effects) {
	switch {
	case c.Sent < c.attempts:
		c.transmit(out)
	case c.Status == binding:
		c.finish(out, NotExecuted, "no server found")
	default:
		// Only the next call may go to another server, which has no record of this one.
		c.finish(out, Unknown, "no reply")
		if c.names != "" {
			c.Binding = Binding{}
		}
	}
}

func (c *Client) finish(out *machine.Effects, outcome Outcome, detail string) {
	c.Status = idle
	out.Timers = []machine.Timer{{Name: "timeout", After: -1}}
	out.Notify = []any{Result{c.ID, outcome, detail}}
}

// State implements machine.Machine.
func (c *Client) State() any { return *c }

// Clone implements machine.Machine.
func (c *Client) Clone() machine.Machine { return new(*c) }
