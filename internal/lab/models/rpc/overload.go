package rpc

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"weensydb/machine"
)

const (
	serviceTime    = 10 * time.Millisecond // of one request
	callInterval   = 2 * serviceTime       // new calls need half of the server's capacity
	attemptTimeout = 5 * serviceTime
	roundTrip      = 2 * time.Millisecond
	maxQueue       = 100
)

// Burst is the command to make this many extra calls at once.
type Burst int

// String is the label in a trace.
func (b Burst) String() string { return "burst of " + strconv.Itoa(int(b)) + " calls" }

// NoReply is the notice that an attempt has timed out.
const NoReply = "no reply in time"

// Clients are many callers on one node. New calls begin at a fixed rate, however slow the server is.
type Clients struct {
	Server   machine.NodeID `json:"-"`
	Attempts int            `json:"-"` // the maximum for one call

	Answered int `json:"answered"`
	Timeouts int `json:"timeouts"`

	lastID  int
	waiting map[string]body // by the name of the attempt's timer
}

// Step implements machine.Machine. A reply counts only if its attempt has not timed out.
func (c *Clients) Step(e machine.Event) (out machine.Effects) {
	if e.Recovered != nil {
		c.waiting = map[string]body{}
		c.lastID = 1000 * len(e.Recovered) // the server may still have calls from before a restart
		out.Persist = [][]byte{[]byte(startRecord)}
	}
	calls, _ := e.Cmd.(Burst)
	switch kind, m := receive(e); {
	case e.Recovered != nil || e.Timer == "new call":
		calls = 1
		out.Timers = []machine.Timer{{Name: "new call", After: callInterval}}
	case e.Timer != "":
		c.timeout(&out, e.Timer)
	case kind == "RESULT" && c.waiting[timerOf(m)] == m:
		c.Answered++
		delete(c.waiting, timerOf(m))
		out.Timers = []machine.Timer{{Name: timerOf(m), After: -1}}
	}
	for range calls {
		c.lastID++
		c.transmit(&out, body{ID: c.lastID, Attempt: 1})
	}
	return out
}

func timerOf(call body) string { return "timeout of call " + strconv.Itoa(call.ID) }

func (c *Clients) transmit(out *machine.Effects, call body) {
	c.waiting[timerOf(call)] = call
	send(out, c.Server, "CALL", call)
	out.Timers = append(out.Timers, machine.Timer{Name: timerOf(call), After: attemptTimeout})
}

// timeout abandons an attempt, which stays in the server's queue.
func (c *Clients) timeout(out *machine.Effects, timer string) {
	call := c.waiting[timer]
	delete(c.waiting, timer)
	c.Timeouts++
	out.Notify = []any{NoReply}
	if call.Attempt < c.Attempts {
		call.Attempt++
		c.transmit(out, call)
	}
}

// State implements machine.Machine.
func (c *Clients) State() any { return *c }

// Clone implements machine.Machine.
func (c *Clients) Clone() machine.Machine {
	clone := *c
	clone.waiting = maps.Clone(c.waiting)
	return &clone
}

// ShedLoad is the command that makes a QueueServer drop the requests that it cannot answer in time.
const ShedLoad = "drop late requests"

// A QueueServer executes one request at a time, in the order of arrival. Its procedure is idempotent.
type QueueServer struct {
	Backlog int    `json:"backlog"` // includes the request in progress
	Work    string `json:"work"`    // whether that request ends "in time" or "too late", or "none"
	Dropped int    `json:"dropped,omitempty"`

	sheds bool
	queue []request
}

type request struct {
	call      body
	from      machine.NodeID
	lastStart time.Duration // if work starts then or later, the reply misses the client's timeout
}

// Step implements machine.Machine.
func (s *QueueServer) Step(e machine.Event) (out machine.Effects) {
	switch kind, m := receive(e); {
	case e.Recovered != nil:
		s.sheds = len(e.Recovered) > 0
		s.Work = "none"
	case e.Cmd == ShedLoad:
		s.sheds = true
		out.Persist = [][]byte{[]byte(ShedLoad)}
	case kind == "CALL" && len(s.queue) < maxQueue:
		s.queue = append(s.queue, request{m, e.Msg.From, e.Now + attemptTimeout - roundTrip - serviceTime})
	case e.Timer != "":
		send(&out, s.queue[0].from, "RESULT", s.queue[0].call)
		s.queue = s.queue[1:]
		s.Work = "none"
	}
	if s.Work == "none" {
		s.startNext(&out, e.Now)
	}
	s.Backlog = len(s.queue)
	return out
}

// startNext starts work on the oldest request. Dropping one takes no time.
func (s *QueueServer) startNext(out *machine.Effects, now time.Duration) {
	for s.sheds && len(s.queue) > 0 && now >= s.queue[0].lastStart {
		s.queue = s.queue[1:]
		s.Dropped++
	}
	if len(s.queue) == 0 {
		return
	}
	s.Work = "in time"
	if now >= s.queue[0].lastStart {
		s.Work = "too late"
	}
	out.Timers = []machine.Timer{{Name: "done", After: serviceTime}}
}

// State implements machine.Machine.
func (s *QueueServer) State() any { return *s }

// Clone implements machine.Machine.
func (s *QueueServer) Clone() machine.Machine {
	clone := *s
	clone.queue = slices.Clone(s.queue)
	return &clone
}
