//go:build integration

package simulated

import (
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// wantClosed checks that the proxy closes a connection without a reply.
func (s script) wantClosed(conn textConn, failure string) {
	s.t.Helper()
	conn.SetDeadline(time.Now().Add(longTimeout))
	if replies, err := io.ReadAll(conn.replies); len(replies) > 0 || err != nil {
		s.t.Errorf("%s: got %.100q and %v, want a closed connection", failure, replies, err)
	}
}

func (s script) startSingleSidecar() (*clustertest.Member, *sidecar) {
	m := s.startAlone()
	return m, s.sidecarOf(m)
}

func TestProxyReplies(t *testing.T) {
	t.Parallel()
	runScript(t, "an overdue one reaches no other client", func(s script) {
		m, p := s.startSingleSidecar()
		s.ask(p.address, setRequest("a", "first")+setRequest("b", "second"), "STORED", 2)
		s.Net.Cut(m.Host, p.host)
		conn := s.dial(p.address)
		conn.send("get a\n")
		s.wantClosed(conn, "a silent server")
		s.Net.Heal()
		time.Sleep(2 * time.Second)
		if got := s.valueOf(p.address, "b"); got != "second" {
			s.t.Errorf("got the reply to another client: %q", got)
		}
	})
	runScript(t, "an incomplete one is withheld", func(s script) {
		m, p := s.startSingleSidecar()
		s.fill(m, "large", 1, 500_000)
		m.Host.SetBandwidth(1_000_000)
		time.AfterFunc(200*time.Millisecond, func() { m.Host.Reset(1) })
		conn := s.dial(p.address)
		conn.send("get large0\n")
		s.wantLine(conn, "VALUE large0 0 500000")
		if got := conn.line(); got != strings.Repeat("v", 500_000) {
			s.t.Errorf("got an incomplete reply: the value has %d bytes", len(got))
		}
	})
	withLease.runScript(t, "a lost one repeats no increment", func(s script) {
		m, p := s.startSingleSidecar()
		s.renewLease(p, "k")
		s.Net.Cut(m.Host, p.host)
		conn := s.dial(p.address)
		conn.send("incr k 1\n")
		time.Sleep(100 * time.Millisecond)
		m.Host.Reset(1)
		s.Net.Heal()
		if reply := conn.line(); s.valueOf(m, "k") != "1" {
			s.t.Errorf("an increment has happened twice, or never: got %q", reply)
		}
	})
	runScript(t, "a dead shard is no miss", func(s script) {
		dead, live := s.StartSharded(2, 1).KeyOn(1, "k"), s.KeyOn(0, "k")
		p := s.sidecarOf(s.LeaderOf(0))
		s.ask(p.address, setRequest(dead, "v")+setRequest(live, "v"), "STORED", 2)
		s.LeaderOf(1).Kill()
		for _, request := range []string{
			"get " + dead + "\r\n", "get " + live + " " + dead + "\r\n", "gat 0 " + dead + "\r\n",
			string(numberedPacket(0x0c, 0, 0, nil, dead, "")),
			string(numberedPacket(0x0d, 0, 0, nil, dead, "")) + string(numberedPacket(0x0a, 1, 0, nil, "", "")),
		} {
			conn := s.dial(p.address)
			io.WriteString(conn, request)
			s.wantClosed(conn, "an outage reads as a miss")
		}
		s.wantValue(p.address, live, "v")
	})
}

// TestProxyWriteOrder delays a write on its way to the server. Another client then reads its key over a faster connection.
func TestProxyWriteOrder(t *testing.T) {
	t.Parallel()
	for name, send := range map[string]func(conn textConn){
		"a quiet write": func(conn textConn) { conn.send(quietSet("k", "new")) },
		"a closed client": func(conn textConn) {
			conn.send(setRequest("k", "new"))
			conn.Close()
		},
	} {
		runScript(t, name, func(s script) {
			_, p := s.startSingleSidecar()
			s.renewLease(p, "k")
			p.host.SetRemoteness(200 * time.Millisecond)
			send(s.dial(p.address))
			time.Sleep(entryGap)
			p.host.SetRemoteness(0)
			if got := s.valueOf(p.address, "k"); got != "new" {
				s.t.Errorf("reordered: the value is %q", got)
			}
		})
	}
	// The write waits briefly for news of the overdue one's client, and the overdue one ends meanwhile.
	runScript(t, "a closed client behind an overdue write", func(s script) {
		_, p := s.startSingleSidecar()
		s.renewLease(p, "k")
		p.host.SetRemoteness(200 * time.Millisecond)
		overdue, closed := s.dial(p.address), s.dial(p.address)
		overdue.send(setRequest("k", "old"))
		time.Sleep(397 * time.Millisecond)
		p.host.SetRemoteness(0)
		closed.send(setRequest("k", "new"))
		closed.Close()
		overdue.replies.ReadString('\n')
		if got := s.valueOf(p.address, "k"); got != "new" {
			s.t.Errorf("reordered: the value is %q", got)
		}
	})
}

func TestProxyChoosesNodes(t *testing.T) {
	t.Parallel()
	leaves := func(s script, p *sidecar, silence func()) {
		s.ask(p.address, setRequest("k", "v"), "STORED", 1)
		silence()
		s.within(3*time.Second, "a read", func() { s.wantValue(p.address, "k", "v") })
		s.within(time.Second, "a write", func() { s.ask(p.address, setRequest("k", "w"), "STORED", 1) })
	}
	runScript(t, "it leaves a silent leader", func(s script) {
		leader := s.Start(3).Leader()
		leaves(s, s.sidecarOf(s.Members...), func() { s.Net.Isolate(leader.Host) })
	})
	runScript(t, "it leaves a leader that only it cannot reach", func(s script) {
		leader := s.Start(3).Leader()
		p := s.sidecarOf(s.Members...)
		leaves(s, p, func() { s.separate(p.host, leader.Host) })
	})
	runOnEachRole(t, "it reports an outage", func(s script, m, _ *clustertest.Member) {
		p := s.sidecarOf(m)
		for _, other := range s.Members {
			s.separate(m.Host, other.Host)
		}
		if m.Node == nil {
			s.separate(m.Host, p.host)
		}
		s.within(8*time.Second, "noticing the outage", func() {
			testutil.Eventually(s.t, "the proxy is not ready", func() bool { return p.Ready() != nil })
		})
		for range 150 {
			time.Sleep(100 * time.Millisecond)
			if p.Ready() == nil {
				s.t.Fatal("the proxy is ready during an outage")
			}
		}
		s.Net.Heal()
		s.within(6*time.Second, "the recovery", func() { testutil.Retry(s.t, p.Ready) })
		s.ask(p.address, setRequest("k", "v"), "STORED", 1)
	})
	runScript(t, "several spread over the shards", func(s script) {
		s.StartSharded(2, 3).AwaitVoters(6)
		var log serverLog
		const proxies = 30 // all choose the same leader once in 2^29 runs
		for range proxies {
			s.startSidecar(s.Net.NewHost(), slog.New(slog.NewTextHandler(&log, nil)), s.Members...)
		}
		uses := func(shard int) int {
			return strings.Count(log.String(), "server="+s.LeaderOf(shard).Config.Memcache[0])
		}
		if uses(0) == 0 || uses(1) == 0 || uses(0)+uses(1) != proxies {
			s.t.Errorf("the leaders have %d and %d of %d proxies", uses(0), uses(1), proxies)
		}
	})
}
