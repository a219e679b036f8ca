package mutex

import (
	"encoding/json"
	"slices"
	"time"

	"weensydb/internal/protocols/clock"
	"weensydb/machine"
)

// The kinds of messages of a Coordinator, besides Request and Reply.
const (
	releaseKind = "RELEASE"
	pollKind    = "POLL"  // a new coordinator asks a node for its locks
	probeKind   = "PROBE" // the coordinator asks a holder the same
	holdingKind = "HOLDING"
	waitingKind = "WAITING"
	idleKind    = "IDLE"
)

// retryPeriods is the number of heartbeat periods after which a REQUEST, POLL or PROBE is repeated.
const retryPeriods = 3

// memo is the JSON body of a Coordinator's messages.
type memo struct {
	Epoch uint64 `json:"epoch"`
	bid          // of REQUEST, REPLY and RELEASE

	// The answer to POLL and PROBE lists all of the sender's bids up to the ticket Last.
	Bids []bid  `json:"locks,omitempty"`
	Last ticket `json:"last,omitzero"`
}

// Coordinator is a node of the centralized algorithm: it sends REQUEST to the coordinator,
// enters on REPLY and leaves with RELEASE. The coordinator is the leader of an
// election.Majority; queue.go has its side.
type Coordinator struct {
	elected
	clock clock.Lamport
	queue queue
}

// NewCoordinator returns a node of a group, which self belongs to.
func NewCoordinator(self machine.NodeID, nodes []machine.NodeID, lease time.Duration) *Coordinator {
	return &Coordinator{elected: newElected(self, nodes, lease)}
}

// Step implements machine.Machine.
func (c *Coordinator) Step(e machine.Event) machine.Effects {
	if c.begin(e) {
		// The coordinator may have dropped our requests, and a REPLY still in flight is void.
		for i := range c.bids {
			c.bids[i].Ticket = ticket{}
		}
	}
	c.tick(e)
	c.elect(e)
	if e.Recovered != nil {
		c.campaign()
	}
	if b := c.command(e); b.Ticket != (ticket{}) {
		c.tell(releaseKind, memo{bid: b})
	}
	c.request()
	for msg := e.Msg; ; {
		c.resetQueue()
		if msg != nil {
			c.receive(msg)
		}
		c.serve()
		if msg = c.takeOwn(); msg == nil {
			break
		}
	}
	for i := range c.out.Send {
		c.out.Send[i].Clock = uint64(c.clock)
	}
	return c.end()
}

// tick advances the logical clock, which travels with the heartbeats. A queue that is rebuilt
// from tickets therefore keeps the order of requests that were a few heartbeats apart.
func (c *Coordinator) tick(e machine.Event) {
	if e.Msg != nil && e.Msg.Clock <= maxClock {
		c.clock = max(c.clock, clock.Lamport(e.Msg.Clock))
	} else if e.Timer != "" {
		c.clock.Tick()
	}
}

// request sends the requests that are new or overdue. Only a node with a lease may wait.
func (c *Coordinator) request() {
	for i := range c.bids {
		b := &c.bids[i]
		if !c.leased() || b.held() || b.Ticket != (ticket{}) && c.now < b.retry {
			continue
		}
		if b.Ticket == (ticket{}) {
			b.Ticket = ticket{c.election.Life(), uint64(c.clock.Tick())}
		}
		b.retry = c.retryTime()
		c.tell(Request, memo{bid: *b})
	}
}

func (c *Coordinator) receive(msg *machine.Msg) {
	if !slices.Contains([]string{Request, Reply, releaseKind, pollKind, probeKind, holdingKind, waitingKind, idleKind}, msg.Kind) {
		return
	}
	var m memo
	if json.Unmarshal(msg.Body, &m) != nil || m.Epoch != c.epoch() || m.Epoch == 0 {
		return
	}
	switch msg.Kind {
	case Reply:
		if i := c.find(m.Lock); i < 0 || c.bids[i].Ticket != m.Ticket {
			c.tell(releaseKind, memo{bid: m.bid}) // the request was withdrawn
		} else if !c.bids[i].held() && m.held() && c.leased() {
			c.grant(&c.bids[i], m.Fence)
		}
	case pollKind, probeKind:
		c.report()
	default:
		c.record(msg.From, msg.Kind, m)
	}
}

// report tells the coordinator which locks this node holds or waits for.
func (c *Coordinator) report() {
	requested := slices.DeleteFunc(slices.Clone(c.bids), func(b bid) bool { return b.Ticket == ticket{} })
	kind := idleKind
	if c.holding() {
		kind = holdingKind
	} else if len(requested) > 0 {
		kind = waitingKind
	}
	c.tell(kind, memo{Bids: requested, Last: ticket{c.election.Life(), uint64(c.clock)}})
}

// tell sends a message to the coordinator.
func (c *Coordinator) tell(kind string, m memo) { c.send(c.election.Status().Leader, kind, m) }

func (c *Coordinator) send(to machine.NodeID, kind string, m memo) {
	m.Epoch = c.epoch()
	body, _ := json.Marshal(m) // numbers and strings always marshal
	c.out.Send = append(c.out.Send, machine.Msg{From: c.self, To: to, Kind: kind, Body: body})
}

// takeOwn removes and returns the first message that the node has addressed to itself, or nil.
func (c *Coordinator) takeOwn() *machine.Msg {
	for i, msg := range c.out.Send {
		if msg.To == c.self {
			c.out.Send = slices.Delete(c.out.Send, i, i+1)
			return &msg
		}
	}
	return nil
}

func (c *Coordinator) retryTime() time.Duration { return c.now + retryPeriods*c.election.Period() }

// State implements machine.Machine.
func (c *Coordinator) State() any {
	return struct {
		electedState
		queue
	}{c.state(), c.queue.clone()}
}

// Clone implements machine.Machine.
func (c *Coordinator) Clone() machine.Machine {
	return &Coordinator{c.clone(), c.clock, c.queue.clone()}
}
