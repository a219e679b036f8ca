package network

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"weensydb/machine"
)

// PacketTime is how long a Link takes to transmit one packet at its full rate.
const PacketTime = time.Millisecond

// The messages that reserve and release a circuit.
const (
	kindSetup   = "SETUP"
	kindConnect = "CONNECT"
	kindBusy    = "BUSY"
	kindRelease = "RELEASE"
)

// Link is a bottleneck that transmits to one node. With packet switching, all senders share one
// queue and the full rate. With circuit switching, the rate is divided among the circuits, and
// each belongs to one sender whether it has packets or not.
type Link struct {
	To       machine.NodeID
	Circuits int // 0: packet switching
	Limit    int // of a queue, including the packet in transmission; further packets are dropped
	MarkAt   int // a packet that finds so many in the queue is marked (ECN); 0: none is

	channels      []channel
	sent, dropped int
	delay         time.Duration // of all sent packets, from arrival to the last bit
}

type channel struct {
	owner machine.NodeID // of a circuit
	queue []queued       // the first is in transmission
}

type queued struct {
	from       machine.NodeID
	kind, body string
	since      time.Duration
}

const lastBit = "last bit on channel "

// Step reserves or releases a circuit, queues a packet, or completes a transmission.
func (l *Link) Step(e machine.Event) (out machine.Effects) {
	switch {
	case e.Recovered != nil:
		l.channels = make([]channel, max(1, l.Circuits))
	case e.Timer != "":
		number, _ := strconv.Atoi(strings.TrimPrefix(e.Timer, lastBit))
		l.finish(number-1, e.Now, &out)
	case e.Msg == nil:
	case e.Msg.Kind == kindSetup:
		answer := kindBusy
		if i := l.circuitOf(""); i >= 0 {
			l.channels[i].owner, answer = e.Msg.From, kindConnect
		}
		out.Send = []machine.Msg{{To: e.Msg.From, Kind: answer}}
	case e.Msg.Kind == kindRelease:
		if i := l.circuitOf(e.Msg.From); i >= 0 {
			l.channels[i].owner = ""
		}
	default:
		l.enqueue(e, &out)
	}
	return out
}

func (l *Link) circuitOf(owner machine.NodeID) int {
	return slices.IndexFunc(l.channels, func(c channel) bool { return c.owner == owner })
}

// enqueue adds a packet to the shared queue, or to that of its sender's circuit. A full queue
// drops it.
func (l *Link) enqueue(e machine.Event, out *machine.Effects) {
	i := 0
	if l.Circuits > 0 {
		i = l.circuitOf(e.Msg.From)
	}
	if i < 0 || len(l.channels[i].queue) >= l.Limit {
		reason := Dropped("the queue is full")
		if i < 0 {
			reason = "its sender has no circuit"
		}
		l.dropped++
		notify(out, reason)
		return
	}
	c, body := &l.channels[i], e.Msg.Body
	if l.MarkAt > 0 && len(c.queue) >= l.MarkAt {
		if p, ok := arrived(e); ok && p.Kind == KindData {
			p.Marked = true
			body = p.body()
		}
	}
	c.queue = append(c.queue, queued{e.Msg.From, e.Msg.Kind, string(body), e.Now})
	if len(c.queue) == 1 { // the channel was idle
		l.begin(i, out)
	}
}

// begin starts to transmit the first packet of a channel.
func (l *Link) begin(i int, out *machine.Effects) {
	out.Timers = []machine.Timer{{Name: lastBit + strconv.Itoa(i+1), After: time.Duration(len(l.channels)) * PacketTime}}
}

func (l *Link) finish(i int, now time.Duration, out *machine.Effects) {
	c := &l.channels[i]
	first := c.queue[0]
	out.Send = []machine.Msg{{To: l.To, Kind: first.kind, Body: []byte(first.body)}}
	l.sent++
	l.delay += now - first.since
	if c.queue = c.queue[1:]; len(c.queue) > 0 {
		l.begin(i, out)
	}
}

// State implements machine.Machine.
func (l *Link) State() any {
	state := struct {
		Carrying  []string `json:"carrying"`
		Reserved  []string `json:"reserved,omitempty"`
		Queued    int      `json:"queued"`
		Dropped   int      `json:"dropped"`
		MeanDelay string   `json:"mean_delay"`
	}{Dropped: l.dropped, MeanDelay: (l.delay / time.Duration(max(1, l.sent))).Round(PacketTime / 10).String()}
	for _, c := range l.channels {
		carrying := idle
		if len(c.queue) > 0 {
			carrying = string(c.queue[0].from)
		}
		if c.owner != "" {
			state.Reserved = append(state.Reserved, string(c.owner))
		}
		state.Carrying = append(state.Carrying, carrying)
		state.Queued += len(c.queue)
	}
	return state
}

// Clone implements machine.Machine.
func (l *Link) Clone() machine.Machine {
	clone := *l
	clone.channels = slices.Clone(l.channels)
	for i, c := range clone.channels {
		clone.channels[i].queue = slices.Clone(c.queue)
	}
	return &clone
}
