//go:build integration

package simulated

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil/clustertest"
)

// A format is that of a cluster. It decides whether a proxy protects its writes with a lease or with stamps.
type format int

const withLease, withStamps = format(group.Stamps - 1), format(0)

func (f format) runScript(t *testing.T, name string, steps func(s script)) {
	runScript(t, name, func(s script) {
		s.Format = int(f)
		steps(s)
	})
}

// startAlone starts a single server, or a cluster of one node for a format that a single server never has.
func (s script) startAlone() *clustertest.Member {
	if s.Format != 0 {
		return s.Start(1).Leader()
	}
	m := s.Add()
	m.StartSingle()
	return m
}

func (f format) runOnEachRole(t *testing.T, name string, steps func(s script, m, leader *clustertest.Member)) {
	f.runScript(t, name+" on a single node", func(s script) { steps(s, s.startAlone(), s.Members[0]) })
	f.runScript(t, name+" on the leader", func(s script) { steps(s, s.Start(3).Leader(), s.Leader()) })
	f.runScript(t, name+" through a follower", func(s script) { steps(s, s.Start(3).Follower(), s.Leader()) })
}

// renewLease leaves the proxy with one idle connection, whose lease has just begun.
func (s script) renewLease(p *sidecar, key string) {
	s.t.Helper()
	s.ask(p.address, setRequest(key, "0"), "STORED", 1)
	time.Sleep(time.Second)
	s.ask(p.address, setRequest(key, "0"), "STORED", 1)
}

// overwrite waits until the proxy has given up the write on conn, and then stores a newer value at the leader.
func (s script) overwrite(conn textConn, leader *clustertest.Member, key string) {
	s.t.Helper()
	s.wantClosed(conn, "an unknown outcome")
	s.ask(leader, setRequest(key, "new"), "STORED", 1)
}

func (s script) wantNoLateWrite(leader *clustertest.Member, key string) {
	s.t.Helper()
	time.Sleep(6 * time.Second) // no write waits longer for a leader
	if got := s.valueOf(leader, key); got != "new" {
		s.t.Errorf("a late write has taken effect: the value is %q", got)
	}
}

// A lateWrite is a pipeline that would change KEY, which the leader of shard 0 owns. Shard 1, if any, owns OTHER.
type lateWrite struct{ name, requests string }

var lateWrites = []lateWrite{
	{"a set", setRequest("KEY", "old")},
	{"a pipeline", setRequest("KEY", "old") + "get OTHER\n"},
	{"a flush", "flush_all\n"},
	{"an exchange", "exch KEY OTHER\n"},
}

// prepare starts a proxy for m, and returns a function that sends the write through it.
func (w lateWrite) prepare(s script, m *clustertest.Member) (p *sidecar, key string, send func() textConn) {
	key, other := "key", "other"
	if m.Node != nil && m.Catalog() != nil {
		key, other = s.KeyOn(0, key), s.KeyOn(1, other)
	}
	p = s.sidecarOf(m)
	s.renewLease(p, other)
	return p, key, func() textConn {
		conn := s.dial(p.address)
		conn.send(strings.NewReplacer("KEY", key, "OTHER", other).Replace(w.requests))
		return conn
	}
}

// delayBefore holds up the write between the proxy and m.
func (w lateWrite) delayBefore(s script, m, leader *clustertest.Member) {
	p, key, send := w.prepare(s, m)
	s.Net.Cut(p.host, m.Host)
	s.overwrite(send(), leader, key)
	s.Net.Heal()
	s.wantNoLateWrite(leader, key)
}

// delayAfter lets the write take so long to reach m, and 400 ms more to reach the leader, which the lease of the
// channel allows. m crashes as soon as it has forwarded the write.
func (w lateWrite) delayAfter(s script, m, leader *clustertest.Member, delay time.Duration) {
	const margin = 2 * time.Millisecond // exceeds the latency
	p, key, send := w.prepare(s, m)
	p.host.SetRemoteness(delay)
	time.AfterFunc(margin, func() { p.host.SetRemoteness(0) })
	conn := send()
	time.Sleep(delay - margin)
	m.Host.SetRemoteness(400 * time.Millisecond)
	time.Sleep(2 * margin)
	m.Host.SetRemoteness(0)
	m.Kill()
	s.overwrite(conn, leader, key)
	s.wantNoLateWrite(leader, key)
}

func TestProxyLateWrites(t *testing.T)        { delayWrites(t, withLease) }
func TestProxyLateStampedWrites(t *testing.T) { delayWrites(t, withStamps) }

// delayWrites delays a write at each place on its way, until the proxy has given it up.
func delayWrites(t *testing.T, f format) {
	t.Parallel()
	const earlyInLease, lateInLease = 10 * time.Millisecond, 1400 * time.Millisecond
	for _, w := range lateWrites {
		f.runOnEachRole(t, w.name+" from the proxy", w.delayBefore)
		for shard := range 2 {
			f.runScript(t, fmt.Sprint(w.name, " from the proxy to shard ", shard), func(s script) {
				w.delayBefore(s, s.StartSharded(2, 1).LeaderOf(shard), s.LeaderOf(0))
			})
		}
		f.runScript(t, w.name+" from a follower", func(s script) {
			w.delayAfter(s, s.Start(3).Follower(), s.Leader(), lateInLease)
		})
	}
	for _, w := range lateWrites[:2] { // the others need the shard that crashes
		f.runScript(t, w.name+" from another shard", func(s script) {
			w.delayAfter(s, s.StartSharded(2, 1).LeaderOf(1), s.LeaderOf(0), lateInLease)
		})
	}
	f.runScript(t, "within the lease", func(s script) {
		lateWrites[0].delayAfter(s, s.Start(3).Follower(), s.Leader(), earlyInLease)
	})
	f.runScript(t, "in the queue of a follower", func(s script) {
		leader, follower := s.Start(3).Leader(), s.Follower()
		host := s.Net.NewHost()
		s.separate(host, leader.Host)
		p := s.startSidecar(host, s.testLogger(), leader, follower)
		s.renewLease(p, "k")
		s.Net.Heal()
		s.separate(follower.Host, leader.Host)
		leader.Host.Reset(1)
		conn := s.dial(p.address)
		conn.send(setRequest("k", "old"))
		time.Sleep(entryGap)
		s.separate(host, follower.Host)
		if f == withLease {
			s.wantClosed(conn, "an unknown outcome")
		} else {
			s.wantLine(conn, "STORED") // by a copy that has gone to the leader
		}
		s.ask(leader, setRequest("k", "new"), "STORED", 1)
		s.Net.Heal()
		s.separate(host, follower.Host) // the follower would drop the write of a closed connection
		s.wantNoLateWrite(leader, "k")
	})
	f.runOnEachRole(t, "behind a held key", func(s script, m, leader *clustertest.Member) {
		p := s.sidecarOf(m)
		s.renewLease(p, "k")
		s.ask(leader, "begin\n"+setRequest("k", "new")+"prepare p\n", "PREPARED", 1)
		conn := s.dial(p.address)
		conn.send(setRequest("k", "old"))
		time.Sleep(entryGap)
		s.separate(p.host, m.Host)
		s.wantClosed(conn, "an unknown outcome")
		s.ask(leader, "commit p\n", "COMMITTED", 1)
		s.wantNoLateWrite(leader, "k")
	})
}
