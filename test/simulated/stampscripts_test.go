//go:build integration

package simulated

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/internal/base/stamp"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/wire"
)

// A stampScript has a proxy that knows one node, where the key k is 0.
type stampScript struct {
	script
	node  *clustertest.Member
	proxy *sidecar
}

func (s script) withProxy(m *clustertest.Member) stampScript {
	p := s.sidecarOf(m)
	s.ask(p.address, setRequest("k", "0"), "STORED", 1)
	return stampScript{s, m, p}
}

// loseReplies sends requests through the proxy. The node executes them, and its replies are lost until sever is called.
func (s stampScript) loseReplies(requests string) textConn {
	s.Net.Cut(s.node.Host, s.proxy.host)
	return s.send(requests)
}

// holdRequests is loseReplies for requests that do not reach the node.
func (s stampScript) holdRequests(requests string) textConn {
	s.Net.Cut(s.proxy.host, s.node.Host)
	return s.send(requests)
}

func (s stampScript) send(requests string) textConn {
	conn := s.dial(s.proxy.address)
	conn.send(requests)
	time.Sleep(100 * time.Millisecond)
	return conn
}

// sever makes the proxy send its requests again. Those that were held arrive after a delay.
func (s stampScript) sever(delay time.Duration) {
	s.Net.Sever(s.proxy.host, s.node.Host, delay)
	s.Net.Heal()
}

// wantReplies checks whole lines, unlike wantLine.
func (s script) wantReplies(conn textConn, want ...string) {
	s.t.Helper()
	conn.SetDeadline(time.Now().Add(longTimeout))
	for _, line := range want {
		if got := conn.line(); got != line {
			s.t.Fatalf("a wrong reply: got %q, want %q", got, line)
		}
	}
}

func (s script) wantUnchanged(m *clustertest.Member, key, want string) {
	s.t.Helper()
	if got := s.valueOf(m, key); got != want {
		s.t.Fatalf("a copy has taken effect: %s is %q, want %q", key, got, want)
	}
}

// crash kills a sole voter or a single server, and starts it again.
func (s script) crash(m *clustertest.Member) {
	single := m.Node == nil
	m.Kill()
	if single {
		m.StartSingle()
	} else {
		m.Start()
	}
}

// runAlone runs steps on a single server, and on a cluster of one node.
func runAlone(t *testing.T, name string, steps func(s stampScript)) {
	runScript(t, name+" on a single server", func(s script) {
		s.TrustAnyClock = true
		steps(s.withProxy(s.startAlone()))
	})
	runScript(t, name+" on a sole voter", func(s script) {
		s.TrustAnyClock = true
		steps(s.withProxy(s.Start(1).Leader()))
	})
}

// TestStampsThroughProxy has the interleavings that TestStamps seldom reaches.
func TestStampsThroughProxy(t *testing.T) {
	t.Parallel()
	for name, requests := range map[string]string{"replay": "", "snapshot": "snapshot\n"} {
		runAlone(t, name, func(s stampScript) {
			conn := s.loseReplies("incr k 1\nincr k 1\n")
			s.ask(s.node, requests, "SNAPSHOT", strings.Count(requests, "\n"))
			s.crash(s.node)
			s.sever(0)
			s.wantReplies(conn, "1", "2")
			s.wantUnchanged(s.node, "k", "2")
		})
		runAlone(t, "an ended session and a "+name, func(s stampScript) {
			s.proxy.target.Timeout = 3 * time.Minute
			s.proxy.SetTarget(s.proxy.target)
			s.ask(s.proxy.address, setRequest("k", "0"), "STORED", 1)
			conn := s.loseReplies("incr k 1\n")
			s.node.SetSkew(time.Hour)
			time.Sleep(2 * time.Minute)
			if requests != "" {
				s.ask(s.node, requests, "SNAPSHOT", 1)
				s.crash(s.node)
			}
			s.sever(0)
			time.Sleep(5 * time.Second)
			s.wantUnchanged(s.node, "k", "1")
			conn.Close()
		})
	}
	runScript(t, "undo", func(plain script) {
		s := plain.withProxy(plain.Start(3).Leader())
		for _, other := range s.without(s.node) {
			s.separate(s.node.Host, other.Host)
		}
		conn := s.loseReplies("incr k 1\n")
		s.isolateLeader(0)
		s.ask(s.Leader(), "incr k 10\n", "10", 1)
		s.Net.Heal()
		s.Net.Isolate(s.proxy.host)
		s.lead(s.node)
		s.wantUndos(s.node, 1, 0)
		s.sever(0)
		s.wantReplies(conn, "11")
	})
	runAlone(t, "a failure is final", func(s stampScript) {
		conn := s.holdRequests("add k 0 0 3\nold\n")
		s.sever(time.Second)
		s.wantReplies(conn, "NOT_STORED")
		s.ask(s.node, "delete k\n", "DELETED", 1)
		time.Sleep(2 * time.Second)
		s.wantUnchanged(s.node, "k", "")
	})
	runAlone(t, "a client leaves", func(s stampScript) {
		conn := s.holdRequests(setRequest("k", "old"))
		time.Sleep(time.Second) // or the proxy would assume that it has not wanted a reply
		conn.Close()
		s.ask(s.node, setRequest("k", "new"), "STORED", 1)
		s.sever(time.Second)
		time.Sleep(2 * time.Second)
		s.wantUnchanged(s.node, "k", "new")
	})
	runAlone(t, "a quiet write outlives its client", func(s stampScript) {
		conn := s.holdRequests("incr k 1 noreply\nmn\n")
		time.Sleep(time.Second)
		conn.Close()
		time.Sleep(entryGap)
		s.sever(time.Second)
		time.Sleep(2 * time.Second)
		s.wantValue(s.node, "k", "1")
	})
	runAlone(t, "the clock is set back", func(s stampScript) {
		s.overwrite(s.holdRequests(setRequest("k", "old")), s.node, "k")
		s.node.SetSkew(-proxyTimeout / 2)
		s.Net.Heal()
		s.wantNoLateWrite(s.node, "k")
	})
	runAlone(t, "a read before a write", func(s stampScript) {
		conn := s.loseReplies("mg k v\nincr k 1\n")
		s.sever(0)
		s.wantReplies(conn, "VA 1", "0", "1")
	})
	runAlone(t, "a win", func(s stampScript) {
		conn := s.loseReplies("mg new N30\n")
		s.sever(0)
		s.wantReplies(conn, "HD W")
	})
	runAlone(t, "a clock step costs no win", func(s stampScript) {
		s.ask(s.node, "md k I\n", "HD", 1)
		s.node.SetSkew(time.Hour)
		s.wantReplies(s.send("mg k\n"), "HD X W")
	})
	runAlone(t, "a delayed read wins nothing", func(s stampScript) {
		conn := s.holdRequests("mg k\n")
		s.sever(time.Second)
		s.wantReplies(conn, "HD")
		s.ask(s.node, "md k I\n", "HD", 1)
		time.Sleep(2 * time.Second)
		s.wantReplies(s.send("mg k\n"), "HD X W")
	})
	runScript(t, "a power failure before the reply", func(plain script) {
		s := plain.withProxy(plain.Start(1).Leader()) // A single server would also reveal it by its identity.
		s.node.SetExactSyncTime(time.Second)
		conn := s.send("incr k 1\n")
		s.node.PowerOff()
		s.node.SetSyncTime(clustertest.UsualSyncTime)
		s.node.Start()
		s.within(proxyTimeout/2, "the reply", func() { s.wantReplies(conn, "1") })
	})
	for _, command := range []string{"flush_all", "gat 0"} {
		runScript(t, command+" waits for a shard", func(plain script) {
			s := plain.withProxy(plain.StartSharded(2, 1).LeaderOf(0))
			first, second, other := s.KeyOn(0, "k"), s.KeyOn(1, "k"), s.LeaderOf(1)
			s.ask(s.node, setRequest(first, "1")+setRequest(second, "2"), "STORED", 2)
			request, want := command, []string{"OK"}
			if command != "flush_all" {
				request += " " + first + " " + second
				want = []string{"VALUE " + first + " 0 1", "1", "VALUE " + second + " 0 1", "2", "END"}
			}
			other.Kill()
			conn := s.send(request + "\nmn\n")
			time.Sleep(7 * time.Second) // The node refuses it after 5 s.
			other.Start()
			s.wantReplies(conn, append(want, "MN")...)
		})
	}
	runScript(t, "a replaced database", func(plain script) {
		s := plain.withProxy(plain.startAlone())
		conn := s.loseReplies(setRequest("k", "old"))
		s.node.Kill()
		s.node.ReplaceDisk()
		s.node.StartSingle()
		s.sever(0)
		s.wantClosed(conn, "an unknown outcome")
		s.wantUnchanged(s.node, "k", "")
	})
}

// A stamper is a client that chooses its own stamps.
type stamper struct {
	script
	conn  textConn
	clock stamp.Clock
}

func (s script) newStamper(m *clustertest.Member) *stamper {
	c := &stamper{script: s, conn: s.dial(m)}
	c.conn.send("protocol stamps\n")
	var identity, now uint64
	_, err := fmt.Sscanf(c.conn.line(), "IDENTITY %x %x", &identity, &now)
	must(s.t, err)
	c.clock.Set(int64(now))
	return c
}

// begin returns the first stamp of a new session.
func (c *stamper) begin(life time.Duration) (st stamp.Stamp) {
	st.NextBatch(&c.clock, life)
	return st
}

// write sends a copy of a request, and checks how its reply begins. It returns that line.
func (c *stamper) write(st stamp.Stamp, mode stamp.Mode, request, want string) string {
	c.t.Helper()
	st.Mode = mode
	c.conn.send(string(st.Append(nil)) + request)
	got := c.conn.line()
	if !strings.HasPrefix(got, want) {
		c.t.Fatalf("a wrong reply to %q: got %q, want %q", request, got, want)
	}
	return got
}

// TestStampRules sends copies in orders that a proxy cannot be made to produce at will.
func TestStampRules(t *testing.T) {
	t.Parallel()
	runOnEachRole(t, "an overtaken write", func(s script, m, _ *clustertest.Member) {
		c := s.newStamper(m)
		first := c.begin(time.Minute)
		second := first
		second.Index++
		c.write(second, stamp.Lone, setRequest("k", "new"), "STORED")
		c.write(first, stamp.Resent, setRequest("k", "old"), wire.ErrWithdrawn)
		s.wantUnchanged(m, "k", "new")
	})
	runOnEachRole(t, "an old batch", func(s script, m, _ *clustertest.Member) {
		c := s.newStamper(m)
		first := c.begin(time.Minute)
		second := first
		second.NextBatch(&c.clock, time.Minute)
		c.write(first, stamp.Resent, setRequest("k", "old"), "STORED")
		c.write(second, stamp.Lone, setRequest("k", "new"), "STORED")
		c.write(first, stamp.Lone, setRequest("k", "old"), wire.ErrLate)
		c.write(first, stamp.Resent, setRequest("k", "old"), wire.ErrUndecided)
		s.wantUnchanged(m, "k", "new")
	})
	runOnEachRole(t, "a distant deadline", func(s script, m, _ *clustertest.Member) {
		c := s.newStamper(m)
		st := c.begin(time.Second)
		st.Deadline += time.Minute.Milliseconds()
		c.write(st, stamp.Lone, setRequest("k", "v"), wire.ErrLate)
	})
	runScript(t, "the write behind a late one", func(s script) {
		c := s.newStamper(s.startAlone())
		st := c.begin(time.Second)
		st.Deadline += 5 * time.Second.Milliseconds()
		c.write(st, stamp.First, setRequest("k", "old"), wire.ErrLate)
		time.Sleep(5 * time.Second) // the deadline now suits the time
		st.Index++
		c.write(st, stamp.Lone, setRequest("k", "new"), wire.ErrLate)
	})
	runScript(t, "shards with different clocks", func(s script) {
		s.TrustAnyClock = true
		s.StartSharded(2, 1)
		for shard, skew := range []time.Duration{5 * time.Minute, 10 * time.Minute} {
			s.LeaderOf(shard).SetSkew(skew)
			time.Sleep(5 * time.Second)
			c := s.newStamper(s.LeaderOf(shard))
			for owner := range 2 {
				c.write(c.begin(time.Second), stamp.Lone, setRequest(s.KeyOn(owner, "k"), "v"), "STORED")
			}
		}
	})
	// In each of these, some of the keys stay and others move.
	const keys = 32
	runMove := func(name string, before, after func(c *stamper, st *stamp.Stamp, a, b string)) {
		runScript(t, name, func(s script) {
			c := s.newStamper(s.StartSharded(2, 1).Leader())
			var afterwards []func()
			for i := range keys {
				st, a, b := c.begin(stamp.MaxLife), s.KeyOn(1, fmt.Sprint(i, "a")), s.KeyOn(1, fmt.Sprint(i, "b"))
				s.ask(s.Leader(), setRequest(a, "0")+setRequest(b, "5"), "STORED", 2)
				before(c, &st, a, b)
				afterwards = append(afterwards, func() { after(c, &st, a, b) })
			}
			s.AddShard(2, 1)
			s.AwaitBalance()
			for _, f := range afterwards {
				f()
			}
		})
	}
	increment := func(c *stamper, st *stamp.Stamp, a, _ string) {
		reply := c.write(*st, stamp.Resent, "ma "+a+" c\n", "HD c")
		c.wantUnchanged(c.Leader(), a, "1")
		c.ask(c.Leader(), "mg "+a+" c\n", reply+"\r\n", 1)
	}
	runMove("a note moves", increment, increment)
	runMove("a batch number moves", func(c *stamper, st *stamp.Stamp, a, b string) {
		increment(c, st, a, b)
		next := *st
		next.NextBatch(&c.clock, stamp.MaxLife)
		c.write(next, stamp.Lone, "incr "+b+" 1\n", "6")
	}, func(c *stamper, st *stamp.Stamp, a, _ string) {
		c.write(*st, stamp.Lone, "incr "+a+" 1\n", wire.ErrLate)
	})
	exchange := func(c *stamper, st *stamp.Stamp, a, b string) {
		c.write(*st, stamp.Resent, "exch "+a+" "+b+"\n", "EXCHANGED")
		c.wantUnchanged(c.Leader(), a, "5")
	}
	runMove("a move separates the keys of a write", exchange, exchange)
}
