//go:build integration

package simulated

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/simnet"
)

// TestProxyDifferential sends a random workload to the servers, empties them, and sends it again through a proxy.
// Nothing fails, but the disks are slow. The replies and the final states must be equal, and the other clients must
// delay the prompt ones little more than they do without the proxy.
func TestProxyDifferential(t *testing.T) {
	searchShapes(t, 3, func(r *proxyRun, seed uint64) {
		site := r.newDiffSite(pick(r.rng, 100*time.Microsecond, 300*time.Microsecond), pick(r.rng, slowSyncs...))
		direct := site.runWorkload(nil, seed)
		if r.t.Failed() {
			r.t.Fatal("the workload fails without the proxy")
		}
		proxied := site.runWorkload(site.sidecar, seed)
		if !maps.EqualFunc(proxied.results, direct.results, slices.Equal) {
			// A write enters a node only after the earlier ones of its connection. In about one run of a hundred, that
			// lets a direct write of another connection pass it.
			direct = site.runWorkload(nil, seed)
		}
		proxied.compareResults(direct)
		proxied.compareLatencies(direct)
	})
}

var slowSyncs = []time.Duration{5 * time.Millisecond, 20 * time.Millisecond}

// A diffSite is servers, a proxy, and a host for clients whose sockets hold little.
type diffSite struct {
	*proxyRun
	leaders []*clustertest.Member // by shard
	sidecar *sidecar
	clients *simnet.Process
	latency time.Duration // the minimum; a packet takes up to twice as long
}

func (r *proxyRun) newDiffSite(latency, syncTime time.Duration) *diffSite {
	r.startNodes(4 << 30) // so that the large values move no slots
	s := &diffSite{proxyRun: r, leaders: r.Members[:1], clients: r.Net.NewHost().Start(), latency: latency}
	r.t.Cleanup(s.clients.Kill)
	if r.shards > 0 {
		s.leaders = nil
	}
	for shard := range r.shards {
		s.leaders = append(s.leaders, r.LeaderOf(shard))
	}
	r.Net.SetLatency(latency)
	r.Net.SetWindow(64 << 10)
	r.syncTime = syncTime
	for _, m := range r.Members {
		m.SetExactSyncTime(syncTime)
	}
	s.sidecar = r.startSidecar(r.Net.NewHost(), r.logger(r.t, "proxy", neverSilent), r.Members...)
	r.note("world", "latency %v, fsync %v, %d shards", latency, syncTime, r.shards)
	return s
}

// A diffPass is one execution of a workload. Its methods are safe for concurrent use.
type diffPass struct {
	*diffSite
	via *sidecar // or nil

	mu        sync.Mutex          // guards the rest
	keys      map[string]int      // that the workload uses, with their shards
	results   map[string][]string // the replies to each client, and the final value of each key
	latencies map[string]time.Duration
}

func (s *diffSite) newPass(via *sidecar) *diffPass {
	s.note("world", "*** %s", choose(via == nil, "directly", "through the proxy"))
	return &diffPass{
		diffSite: s, via: via,
		keys: map[string]int{}, results: map[string][]string{}, latencies: map[string]time.Duration{},
	}
}

// keyOn returns a key that a shard owns.
func (p *diffPass) keyOn(shard int, name string) string {
	if p.shards > 1 {
		return p.KeyOn(shard, name+".")
	}
	return name
}

// key is keyOn for a key whose final value is compared.
func (p *diffPass) key(shard int, name string) string {
	name = p.keyOn(shard, name)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.keys[name] = shard
	return name
}

// open connects for the keys of a shard. Without the proxy it connects to their leader, because only there does a
// request always see the quiet writes that have arrived before it.
func (p *diffPass) open(shard int, protocol diffProtocol) diffConn {
	node := p.leaders[shard]
	if p.via != nil {
		node = p.via.address
	}
	conn, err := p.clients.Dial(context.Background(), node.Config.Memcache[0])
	if err != nil {
		panic(err) // no fault affects the network
	}
	return diffConn{textConn{conn, bufio.NewReader(conn)}, protocol}
}

// awaitArrival returns when a small request that has just been sent, and the end of its connection, have arrived.
func (p *diffPass) awaitArrival() { time.Sleep(2*p.latency + time.Microsecond) }

// record adds replies to those of a client.
func (p *diffPass) record(client string, replies []string, err error) {
	if err != nil {
		p.t.Errorf("%v: %s has lost replies after %d lines: %v", p.now(), client, len(replies), err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.results["the replies to "+client] = append(p.results["the replies to "+client], replies...)
}

// readState asks the servers themselves. The clients must have ended.
func (p *diffPass) readState() {
	keys := slices.Sorted(maps.Keys(p.keys))
	for shard, leader := range p.leaders {
		conn := diffConn{p.dial(leader), diffText}
		for _, key := range keys {
			if p.keys[key] != shard {
				continue
			}
			lines, err := conn.exchange(classicRequest("get", key, "", false))
			must(p.t, err)
			p.results["the final value of "+key] = lines[min(1, len(lines)-1):] // the length would differ first
		}
	}
}

func (p *diffPass) compareResults(direct *diffPass) {
	differences := 0
	for _, name := range slices.Sorted(maps.Keys(direct.results)) {
		got := strings.Fields(strings.Join(p.results[name], " | "))
		want := strings.Fields(strings.Join(direct.results[name], " | "))
		if slices.Equal(got, want) {
			continue
		}
		same := 0
		for same < min(len(got), len(want)) && got[same] == want[same] {
			same++
		}
		from := max(0, same-8)
		if differences++; differences <= 10 {
			p.t.Errorf("the proxy changes %s at word %d:\n got %.200s\nwant %.200s",
				name, same, strings.Join(got[from:], " "), strings.Join(want[from:], " "))
		}
	}
	p.counts.add("compared results", len(direct.results))
}

// compareLatencies allows for the hops through the proxy and through another shard, and for the handshake of a new
// connection, whose replies may wait for the disk.
func (p *diffPass) compareLatencies(direct *diffPass) {
	for _, request := range slices.Sorted(maps.Keys(direct.latencies)) {
		got, usual := p.latencies[request], direct.latencies[request]
		commit := max(usual, 3*p.syncTime) // The direct requests may have been lucky.
		limit := commit + 4*p.syncTime + 40*p.latency
		switch request {
		case hotRead: // It waits for earlier writes, which may have waited for those to other keys.
			limit += 3 * commit
		case sharedRead: // Those writes follow large replies, which must reach the proxy, but not the late readers.
			limit = lateness / 2
		}
		p.note("world", "%s takes up to %v directly, and %v through the proxy", request, usual, got)
		if got > limit {
			p.t.Errorf("other clients delay %s by %v, want at most %v; directly it takes %v", request, got, limit, usual)
		}
	}
}

// runWorkload empties the servers first. Each client has a generator of its own, so that its requests do not depend
// on the timing.
func (s *diffSite) runWorkload(via *sidecar, seed uint64) *diffPass {
	s.ask(s.leaders[0], "flush_all\n", "OK", 1)
	p := s.newPass(via)
	rng := rand.New(rand.NewPCG(seed, 4))
	w := p.newWorkload()
	var stops []func()
	for _, kind := range []string{idleRead, idleWrite, hotRead, sharedRead} {
		own := fork(rng)
		stops = append(stops, p.during(func(ctx context.Context) { w.bePrompt(ctx, kind, own) }))
	}
	var running sync.WaitGroup
	start := func(kind string, copies int, client func(diffClient)) {
		for i := range copies {
			c := diffClient{diffWorkload: w, name: fmt.Sprint(kind, i), number: i, rng: fork(rng)}
			c.shard = rng.IntN(len(p.leaders))
			running.Go(func() { client(c) })
		}
	}
	start("visitor", 3, diffClient.countViews)
	start("logger", 1, diffClient.appendLog)
	start("chain", 3, diffClient.runChain)
	start("backlog", 1, diffClient.sendBacklog)
	start("reader", 2*len(readingHabits), diffClient.readSlowly)
	start("download", len(lateHalfCloses), diffClient.download)
	start("session", 2, diffClient.logOut)
	// Together these two would exhaust the proxy's memory, which entitles it to close stalled clients.
	if seed%2 == 1 && p.shards < 2 {
		start("crowd", crowdSize, diffClient.joinCrowd)
	} else {
		start("catalog", 1, diffClient.readCatalog)
	}
	running.Wait()
	time.Sleep(time.Second) // for the last quiet writes
	for _, stop := range stops {
		stop()
	}
	p.readState()
	w.checkCounters()
	return p
}
