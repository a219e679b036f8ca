//go:build integration

package simulated

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/simnet"
)

func memberAt(addr string) *clustertest.Member {
	return &clustertest.Member{Config: weensydb.Config{Memcache: []string{addr}}}
}

// nameOf points a name at the hosts of servers, and returns it with their port.
func (s script) nameOf(label string, servers ...*clustertest.Member) *clustertest.Member {
	_, port, _ := strings.Cut(servers[0].Config.Memcache[0], ":")
	var hosts []*simnet.Host
	for _, m := range servers {
		hosts = append(hosts, m.Host)
	}
	return memberAt(s.Net.SetName(label, hosts...) + ":" + port)
}

// fillPool leaves the proxy with many idle connections.
func (s script) fillPool(p *sidecar) {
	var conns []textConn
	for i := range 20 {
		conns = append(conns, s.dial(p.address))
		for range 5 {
			conns[i].send(setRequest(fmt.Sprint("key", i), "v"))
		}
	}
	for _, conn := range conns {
		s.wantReplies(conn, slices.Repeat([]string{"STORED"}, 5)...)
	}
	if pooled, _ := p.Pools(); pooled < 4 {
		s.t.Fatalf("the pool has only %d connections", pooled)
	}
}

func TestProxyPaths(t *testing.T) {
	t.Parallel()
	runScript(t, "a slow link is no dead one", func(s script) {
		_, p := s.startSingleSidecar()
		p.host.SetRemoteness(proxyTimeout / 16)
		s.ask(p.address, "get k\n", "END", 1)
		time.Sleep(2 * time.Second)
		s.ask(p.address, setRequest("k", "v"), "STORED", 1)
	})
	for name, request := range map[string][2]string{"read": {"get k\n", "END"}, "write": {"delete k\n", "NOT_FOUND"}} {
		for protocol, f := range map[string]format{"stamps": withStamps, "lease": withLease} {
			f.runScript(t, "a "+name+" after idle connections were cut, with "+protocol, func(s script) {
				firewall := s.startProxy(s.startAlone())
				p := s.sidecarOf(memberAt(firewall.addr))
				s.fillPool(p)
				time.Sleep(time.Second)
				firewall.freeze()
				s.within(2*time.Second, "a request on a dead connection", func() { s.ask(p.address, request[0], request[1], 1) })
			})
		}
	}
	runScript(t, "a name moves while the proxy is idle", func(s script) {
		old, next := s.startAlone(), s.startAlone()
		s.ask(next, setRequest("who", "next"), "STORED", 1)
		p := s.sidecarOf(s.nameOf("db", old))
		s.ask(p.address, setRequest("who", "old"), "STORED", 1)

		s.nameOf("db", next, old)
		time.Sleep(20 * time.Second)
		s.wantValue(p.address, "who", "old")

		s.nameOf("db", next)
		time.Sleep(3 * time.Second)
		if got := s.valueOf(p.address, "who"); got != "next" {
			s.t.Errorf("the proxy has stayed with the former server: %q", got)
		}
	})
	runScript(t, "a name moves from a silent node to another of its cluster", func(s script) {
		silent := s.Start(3).Follower()
		p := s.sidecarOf(s.nameOf("db", silent))
		s.fillPool(p)
		s.Net.Isolate(silent.Host)
		time.Sleep(8 * time.Second)
		s.nameOf("db", s.Leader())
		testutil.Retry(s.t, p.Ready)
		s.within(2*time.Second, "a request of a proxy that is ready", func() { s.wantValue(p.address, "key0", "v") })
	})
}

var proxyPathMutants = []testutil.Mutant{
	{
		Name: "proxy: it trusts a connection that has rested", Test: "TestProxyPaths/a_read_after",
		File: "../proxy/upstream.go", Old: "if returned &&", New: "if !active && returned &&",
	},
	{
		Name: "proxy: it tries each dead connection", Test: "TestProxyPaths/a_write_after",
		File: "../proxy/upstream.go", Old: "u.target.text.trim(0, 0)", New: "if !active { u.target.text.trim(0, 0) }",
	},
	{
		Name: "proxy: it never resolves a name again", Test: "TestProxyPaths/a_name_moves_while",
		File: "../proxy/target.go", Old: "&& t.nameHasMoved(u)", New: "&& !active && t.nameHasMoved(u)",
	},
}
