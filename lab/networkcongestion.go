package lab

import (
	"fmt"
	"strings"
	"time"

	"weensydb/lab/internal/network"
	"weensydb/machine"
	"weensydb/sim"
)

// bulkText returns data in which each segment has its number.
func bulkText(segments int) string {
	var text strings.Builder
	for i := range segments {
		fmt.Fprintf(&text, "%0*d ", segmentSize-1, i+1)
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
	s := networkOf(bottleneck(network.Link{Limit: 30, MarkAt: 7}, additive, "a", "b")...)
	s.Links = bottleneckLinks("a", "b")
	text := bulkText(sharedSegments)
	more := bulkText(sharedSegments + recoverySegments)[len(text):]
	start := func(id machine.NodeID) []sim.Command {
		return []sim.Command{{Node: id, Do: network.Connect{To: homeServer}}, {Node: id, Do: network.Write{To: homeServer, Data: text}}}
	}
	s.Commands = start("a")
	s.React = func(w *sim.World, _ sim.Notice) []sim.Command {
		switch len(w.History()) {
		case headStart:
			return start("b")
		case sharedSegments:
			write := network.Write{To: homeServer, Data: more}
			return []sim.Command{{Node: "a", Do: write}, {Node: "b", Do: write}}
		}
		return nil
	}
	s.Latency, s.Calm, s.End = bottleneckLatency, 80*time.Millisecond, 2*time.Second
	s.Done = func(w *sim.World) bool {
		n := len(w.History())
		return n >= sharedSegments+recoverySegments || n >= sharedSegments && (additive || !disturbed(s, w) || sharedFairly(w) == nil)
	}
	s.Invariants = []sim.Invariant{{Name: sharesConverge, Finally: sharedFairly}}
	return s
}

func sharedFairly(w *sim.World) error {
	if a, b := lastShares(w); 100*min(a, b) < minFairPercent*measuredSegments {
		return fmt.Errorf("of the last %d segments, a sent %d and b sent %d", a+b, a, b)
	}
	return nil
}

// lastShares counts the last measuredSegments by their sender.
func lastShares(w *sim.World) (a, b int) {
	history := w.History()
	for i := len(history) - 1; i >= 0 && a+b < measuredSegments; i-- {
		if r, ok := history[i].What.(network.Received); ok && r.From.Addr == homeAddr(2) {
			a++
		} else if ok {
			b++
		}
	}
	return a, b
}
