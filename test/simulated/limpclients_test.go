package simulated

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/internal/backend/health"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil/clustertest"
)

// A limp is a fault that lets heartbeats pass.
type limp struct {
	name   string
	cause  group.Bottleneck
	size   int // of the values of a load that shows it
	inject func(m *clustertest.Member)
}

// pollRate is how many sets a poller sends per second.
const pollRate = 20

var limps = []limp{
	{"fsync of 1 s", group.SlowDisk, 100, func(m *clustertest.Member) { m.SetExactSyncTime(time.Second) }},
	{"fsync of 2 s", group.SlowDisk, 100, func(m *clustertest.Member) { m.SetExactSyncTime(2 * time.Second) }},
	{"200 kbit", group.SlowNetwork, 4000, func(m *clustertest.Member) { m.Host.Throttle(25_000, 25_000) }},
	{"thin uplink", group.SlowNetwork, 4000, func(m *clustertest.Member) { m.Host.Throttle(25_000, 0) }},
	{"thin downlink", group.SlowNetwork, 4000, func(m *clustertest.Member) { m.Host.Throttle(0, 25_000) }},
	{"2 Mbit", group.SlowNetwork, 20_000, func(m *clustertest.Member) { m.Host.Throttle(250_000, 250_000) }},
	{"large packets lost", group.SlowNetwork, 2000, func(m *clustertest.Member) { m.Host.LosePacketsAbove(1000, 1000) }},
	{"large packets to it lost", group.SlowNetwork, 4000, func(m *clustertest.Member) { m.Host.LosePacketsAbove(0, 3000) }},
	{"starved", group.SlowCPU, 100, func(m *clustertest.Member) { m.Host.Starve(600 * time.Millisecond) }},
}

func limpNamed(name string) limp {
	return limps[slices.IndexFunc(limps, func(l limp) bool { return l.name == name })]
}

// endLimps ends all limps but those of the disk.
func endLimps(m *clustertest.Member) {
	m.Host.Throttle(0, 0)
	m.Host.LosePacketsAbove(0, 0)
	m.Host.Starve(0)
}

// A poller is independent clients that send sets at a steady rate, and give up after a second.
type poller struct {
	stop func()

	mu       sync.Mutex  // guards the rest
	failures []time.Time // when the sets that have failed were sent
}

// startPoller sends to the members in turn. Its values are unique, and have a size of at least 20 bytes.
func startPoller(t *testing.T, size int, members ...*clustertest.Member) *poller {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	p := &poller{stop: func() {
		cancel()
		running.Wait()
	}}
	t.Cleanup(p.stop)
	running.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			addr := members[i%len(members)].Config.Memcache[0]
			request := fmt.Sprintf("set poll%d 0 0 %d\r\n%0*d\r\n", i%31, size, size, time.Now().UnixNano())
			running.Go(func() { p.set(addr, request) })
			time.Sleep(time.Second / pollRate)
		}
	})
	return p
}

func (p *poller) set(addr, request string) {
	began := time.Now()
	if firstLine(addr, request, began.Add(time.Second)) == "STORED\r\n" {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failures = append(p.failures, began)
}

// firstLine returns the start of a reply, or "" if none has come by the deadline.
func firstLine(addr, request string, deadline time.Time) string {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	conn, err := network.Default.Dial(ctx, addr)
	if err != nil {
		return ""
	}
	defer conn.Close()
	conn.SetDeadline(deadline)
	io.WriteString(conn, request) // after a failure, the read fails too
	line, _ := bufio.NewReader(conn).ReadString('\n')
	return line
}

// failuresAfter returns how long after a moment each later set that failed was sent.
func (p *poller) failuresAfter(moment time.Time) (delays []time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, sent := range p.failures {
		if sent.After(moment) {
			delays = append(delays, sent.Sub(moment))
		}
	}
	return delays
}

// lastFailure returns the longest of failuresAfter, or 0.
func (p *poller) lastFailure(moment time.Time) time.Duration {
	return slices.Max(append(p.failuresAfter(moment), 0))
}

// conditions returns what "weensydb health" shows on a node.
func conditions(n *cluster.Node) []health.Condition {
	return n.ServerConfig().Health.Report().Conditions
}

// slowNodes returns the summaries of the conditions that name a slow node.
func slowNodes(found []health.Condition) (summaries []string) {
	for _, c := range found {
		if c.Name == health.NodeSlow {
			summaries = append(summaries, c.Summary)
		}
	}
	return summaries
}

// blames reports whether the conditions name exactly one slow node, with the cause.
func blames(found []health.Condition, slow *clustertest.Member, cause group.Bottleneck) bool {
	summaries := slowNodes(found)
	return len(summaries) == 1 && strings.HasPrefix(summaries[0], slow.Peer+" ") &&
		strings.Contains(strings.ToLower(summaries[0]), string(cause))
}

func hasCondition(found []health.Condition, name string) bool {
	return slices.ContainsFunc(found, func(c health.Condition) bool { return c.Name == name })
}
