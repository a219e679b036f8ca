package lab

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/lab/finding"
	"weensydb/internal/lab/models/network"
	"weensydb/machine"
	"weensydb/sim"
)

// bulkText returns data in which each segment has its number.
func bulkText(segments int) string {
	const firstTooLong = 10_000_000 // its leading 1 is dropped, which leaves leading zeros
	var text strings.Builder
	var number [segmentSize]byte
	text.Grow(segments * segmentSize)
	for i := range int64(segments) {
		text.Write(strconv.AppendInt(number[:0], firstTooLong+i+1, 10)[1:])
		text.WriteByte(' ')
	}
	return text.String()
}

// bottleneck returns senders, a link and a server. Acknowledgements return without passing the link.
func bottleneck(link network.Link, additive bool, senders ...machine.NodeID) (devices []device) {
	server := streamHost(network.Interface{Addr: homeServer.Addr}, servicePort)
	for i, id := range senders {
		host := streamHost(homeInterface(byte(2+i), "link"), 0)
		host.Timeout, host.AdditiveDecrease = 2*streamTimeout, additive // longer than a round trip with a full queue
		devices = append(devices, device{id, host})
		server.Routes = append(server.Routes, network.Route{Prefix: network.Prefix{Addr: host.Addr, Bits: 32}, Link: id})
	}
	link.To = "server"
	return append(devices, device{"link", &link}, device{"server", server})
}

// bottleneckLinks connects the devices of bottleneck. Each link has one direction.
func bottleneckLinks(senders ...machine.NodeID) []sim.Link {
	links := []sim.Link{{"link", "server"}}
	for _, id := range senders {
		links = append(links, sim.Link{id, "link"}, sim.Link{"server", id})
	}
	return links
}

const bottleneckLatency = 2 * time.Millisecond

// slowStartWorld has one flow, and a link that drops packets when its queue is full.
func slowStartWorld() *sim.Scenario {
	s := transferOf(bulkText(130), bottleneck(network.Link{Limit: 5}, false, "client")...)
	s.Links = bottleneckLinks("client")
	s.Latency, s.End = bottleneckLatency, 2*time.Second
	intact := &s.Invariants[0]
	intact.Always, intact.Finally = nil, intact.Always // too slow for every step
	return s
}

// Flow b starts after headStart segments. The run ends after sharedSegments, and the last
// measuredSegments must be shared fairly. Without faults, each notice is a delivered segment.
// After an injected fault, flows that halve their windows have up to recoverySegments more to converge again.
const (
	headStart        = 16
	sharedSegments   = 360
	recoverySegments = 720
	measuredSegments = 100
	minFairPercent   = 40
)

// sharingWorld starts flow b when flow a has filled the link, which marks packets when its queue grows.
func sharingWorld(additive bool) *sim.Scenario {
	devices := bottleneck(network.Link{Limit: 30, MarkAt: 7}, additive, "a", "b")
	server := &devices[len(devices)-1]
	server.core = &shareMeter{Machine: server.core}
	s := networkOf(devices...)
	s.Links = bottleneckLinks("a", "b")
	text := bulkText(sharedSegments)
	start := func(id machine.NodeID) []sim.Command {
		return []sim.Command{{Node: id, Do: network.Connect{To: homeServer}}, {Node: id, Do: network.Write{To: homeServer, Data: text}}}
	}
	s.Commands = start("a")
	s.React = func(w *sim.World, _ sim.Notice) []sim.Command {
		switch len(w.History()) {
		case headStart:
			return start("b")
		case sharedSegments:
			write := network.Write{To: homeServer, Data: bulkText(sharedSegments + recoverySegments)[len(text):]}
			return []sim.Command{{Node: "a", Do: write}, {Node: "b", Do: write}}
		}
		return nil
	}
	s.Latency, s.Calm, s.End = bottleneckLatency, 80*time.Millisecond, 2*time.Second
	s.Done = func(w *sim.World) bool {
		n := len(w.History())
		if n < sharedSegments {
			return false
		}
		// A crash ends a flow, which the last segments do not show at once.
		hasCrash := slices.ContainsFunc(w.Script(), func(f sim.Fault) bool { return f.Do == sim.Crash })
		hasConverged := !hasCrash && sharedFairly(w) == nil
		return n >= sharedSegments+recoverySegments || additive || !disturbed(s, w) || hasConverged
	}
	s.Invariants = []sim.Invariant{{Name: sharesConverge, Finally: sharedFairly}}
	return s
}

func sharedFairly(w *sim.World) error {
	if a, b := lastShares(w); 100*min(a, b) < minFairPercent*measuredSegments {
		return finding.Errorf("of the last %d segments, %s sent %d and %s sent %d",
			a+b, finding.ID("a"), a, finding.ID("b"), b)
	}
	return nil
}

// lastShares counts the last measuredSegments by their sender, up to the end of recoverySegments. Later, one flow
// runs out of data before the other.
func lastShares(w *sim.World) (a, b int) {
	history := w.History()
	history = history[:min(len(history), sharedSegments+recoverySegments)]
	for i := len(history) - 1; i >= 0 && a+b < measuredSegments; i-- {
		if r, ok := history[i].What.(network.Received); ok && r.From.Addr == homeAddr(2) {
			a++
		} else if ok {
			b++
		}
	}
	return a, b
}

// A shareMeter is a server whose state in a trace also has what lastShares counts.
type shareMeter struct {
	machine.Machine
	senders string // of the latest segments: one letter for each
}

// Step implements machine.Machine.
func (m *shareMeter) Step(e machine.Event) machine.Effects {
	out := m.Machine.Step(e)
	for _, notice := range out.Notify {
		if r, ok := notice.(network.Received); ok && r.From.Addr == homeAddr(2) {
			m.senders += "a"
		} else if ok {
			m.senders += "b"
		}
	}
	m.senders = m.senders[max(0, len(m.senders)-measuredSegments):]
	return out
}

// TraceState is called by the simulator in place of State, in a traced run.
func (m *shareMeter) TraceState() any {
	state := m.Machine.State().(map[string]string)
	state[fmt.Sprintf("last %d segments", measuredSegments)] = fmt.Sprintf("a %d, b %d", strings.Count(m.senders, "a"), strings.Count(m.senders, "b"))
	return state
}

// Clone implements machine.Machine.
func (m *shareMeter) Clone() machine.Machine { return &shareMeter{m.Machine.Clone(), m.senders} }
