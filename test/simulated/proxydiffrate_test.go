//go:build integration

package simulated

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"
)

// A hotKeyLoad is quiet increments of one key, by several clients.
type hotKeyLoad struct {
	name             string
	clients, writes  int           // each client sends so many
	pause            time.Duration // the mean after each write
	lasting, stalled bool          // the clients keep their connections; one fsync lasts until all writes are sent
}

var hotKeyLoads = []hotKeyLoad{
	{name: "400 connections a second", clients: 1, writes: 400, pause: 2 * time.Millisecond},
	{name: "5,000 connections a second", clients: 5, writes: 500, pause: 700 * time.Microsecond},
	{name: "20,000 writes a second", clients: 20, writes: 500, pause: time.Millisecond, lasting: true},
	{name: "a backlog of 1,500 connections", clients: 3, writes: 500, pause: 700 * time.Microsecond, stalled: true},
}

// TestProxyHotKeyRate checks that a key takes at least 80% of the quiet writes per second that it takes without the
// proxy. Virtual time passes only in the disks and the network, so this shows that the writes share commits.
func TestProxyHotKeyRate(t *testing.T) {
	t.Parallel()
	for shards, shape := range []string{"a single server", "a cluster"} {
		runSlowScript(t, shape, shards == 0, func(s script) {
			r := &proxyRun{script: s, trace: &trace{began: time.Now()}, rng: rand.New(rand.NewPCG(1, 3)), shards: shards}
			site := r.newDiffSite(100*time.Microsecond, 5*time.Millisecond)
			for _, load := range hotKeyLoads {
				direct, proxied := site.newPass(nil).timeLoad(load), site.newPass(site.sidecar).timeLoad(load)
				s.t.Logf("%s: %v directly, and %v through the proxy", load.name, direct, proxied)
				if direct < proxied*8/10 {
					s.t.Fatalf("%s: the proxy has %d%% of the direct throughput", load.name, 100*direct/proxied)
				}
			}
		})
	}
}

// timeLoad returns the time from the first write until the server has committed the last.
func (p *diffPass) timeLoad(load hotKeyLoad) time.Duration {
	const key, stall = "hot", 600 * time.Millisecond
	p.ask(p.leaders[0], setRequest(key, "0"), "STORED", 1)
	if load.stalled {
		for _, m := range p.Members {
			m.SetExactSyncTime(stall)
			time.AfterFunc(stall/2, func() { m.SetExactSyncTime(p.syncTime) })
		}
	}
	began := time.Now()
	var clients sync.WaitGroup
	for i := range load.clients {
		clients.Go(func() { p.sendIncrements(load, key, i) })
	}
	clients.Wait()
	conn, want := diffConn{p.dial(p.leaders[0]), diffText}, fmt.Sprint(load.clients*load.writes)
	for ; ; time.Sleep(time.Millisecond) {
		lines, err := conn.exchange(classicRequest("get", key, "", false))
		must(p.t, err)
		if lines[1] == want {
			return time.Since(began)
		}
		if time.Since(began) > 3*time.Second {
			p.t.Fatalf("%s: the server has counted only %s of %s increments after three seconds", load.name, lines[1], want)
		}
	}
}

func (p *diffPass) sendIncrements(load hotKeyLoad, key string, client int) {
	rng, protocol := rand.New(rand.NewPCG(uint64(client), 0)), diffProtocols[client%len(diffProtocols)]
	conn := p.open(0, protocol)
	for i := range load.writes {
		if i > 0 && !load.lasting {
			conn = p.open(0, protocol)
		}
		conn.write(conn.encode("incr", key, "", true))
		if !load.lasting || i == load.writes-1 {
			conn.Close()
		}
		time.Sleep(upTo(rng, 2*load.pause))
	}
}
