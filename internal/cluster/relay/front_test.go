package relay_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cluster/relay"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

const (
	notLeader = wire.ErrNotLeader + "\r\n"
	noLeader  = wire.ErrNoLeader + "\r\n"
	leader    = wire.RoleLeader + "\r\n"
	follower  = wire.RoleFollower + "\r\n"
)

func TestRelay(t *testing.T) {
	onBothDrivers(t, func(t *testing.T, portable bool) {
		p := newPair(t, portable, nil)
		p.elect()
		value := strings.Repeat("v", 300_000)
		c := p.follower.dial().ask("role\r\nset k 0 0 300000\r\n"+value+"\r\n", follower+"STORED\r\n")
		if conns := p.leader.dial().ask("role\r\n", leader).until("stats conns\r\n", "END"); !strings.Contains(conns, c.LocalAddr().String()) {
			t.Errorf("the client's address is not in %q", conns)
		}
		if got := p.follower.Counters(); got != (relay.Counters{Relays: 1, Relayed: 1}) {
			t.Errorf("counters: %+v", got)
		}
		c.ask("get k\r\nget k\r\n", "").Conn.(*net.TCPConn).CloseWrite()
		c.ends(strings.Repeat("VALUE k 0 300000\r\n"+value+"\r\nEND\r\n", 2))
		dial(t, p.follower.serve(testutil.Listen(t), wire.Weensy)).ask("SET j 1\r\nx\r\nquit\r\n", "").ends("STORED #2\r\n")
		testutil.Eventually(t, "no relay is open", func() bool { return p.follower.Counters().Relays == 0 })
	})
}

func TestWaiterLeavesWithItsClient(t *testing.T) {
	onBothDrivers(t, func(t *testing.T, portable bool) {
		p := newPair(t, portable, nil)
		p.elect()
		p.leader.dial().until("lock l 3600000\r\n", "LOCKED")
		for _, linger := range []int{-1, 0} { // a close and a reset
			c := p.follower.dial().ask("lock l 1000 3600000\r\n", "")
			p.awaitWaiters(1)
			c.Conn.(*net.TCPConn).SetLinger(linger)
			c.Close()
			p.awaitWaiters(0)
		}
	})
}

func TestNoLeader(t *testing.T) {
	p := newPair(t, false, func(_ uint64, c *relay.Config) { c.Wait = 50 * time.Millisecond })
	p.follower.dial().ask("mn\r\n", "").ends(noLeader)
	p.follower.SetRoute(relay.Route{Leader: 1})
	p.leader.SetRoute(relay.Route{Leader: 2})
	p.follower.dial().ask("mn\r\n", "").ends(noLeader)
	if got := p.follower.Counters(); got != (relay.Counters{NoLeader: 2}) || p.leader.dials.Load() > 0 {
		t.Errorf("counters: %+v; second hops: %d", got, p.leader.dials.Load())
	}
}

func TestNoLeaderIsNotSentWhereItWouldReadAsAMiss(t *testing.T) {
	p := newPair(t, false, func(_ uint64, c *relay.Config) { c.Wait = 50 * time.Millisecond })
	binaryNoop := "\x80\x0a" + strings.Repeat("\x00", 22)
	for _, request := range []string{"get k\r\n", "delete k noreply\r\n", binaryNoop, ""} {
		p.follower.dial().ask(request, "").ends("")
	}
}

func TestConnectionsWaitForARoute(t *testing.T) {
	p := newPair(t, false, nil)
	must(t, p.elect().Resign(t.Context())) // the routes lead to a Server that has ended
	direct, relayed := p.leader.dial().ask("role\r\n", ""), p.follower.dial().ask("role\r\n", "")
	testutil.Eventually(t, "the follower tries again", func() bool { return p.follower.dials.Load() > 1 })
	p.leader.lead()
	direct.ask("", leader)
	relayed.ask("", follower)
}

func TestResignReachesRelayedClients(t *testing.T) {
	onBothDrivers(t, func(t *testing.T, portable bool) {
		p := newPair(t, portable, nil)
		s := p.elect()
		c := p.follower.dial().ask("mn\r\n", "MN\r\n")
		p.follower.lead() // the route changes first
		must(t, s.Resign(t.Context()))
		c.ends(notLeader)
		p.follower.dial().ask("role\r\n", leader)
	})
}

// The former leader says nothing, as if it were frozen.
func TestRelayToAFormerLeaderIsClosed(t *testing.T) {
	p := newPair(t, false, nil)
	p.elect()
	c := p.follower.dial().ask("mn\r\n", "MN\r\n")
	p.follower.SetRoute(relay.Route{})
	c.ends("")
}

func TestShutdownDrainsExactly(t *testing.T) {
	onBothDrivers(t, func(t *testing.T, portable bool) {
		p := newPair(t, portable, nil)
		p.elect()
		direct := p.leader.dial()
		direct.until("set n 0 0 1\r\n0\r\nlock l 3600000\r\n", "LOCKED")
		idle, waiter := p.follower.dial().ask("mn\r\n", "MN\r\n"), p.follower.dial().ask("lock l 1000 3600000\r\n", "")
		p.awaitWaiters(1)
		busy := p.follower.dial().ask("nowait\r\nincr n 1\r\n", "OK\r\n1\r\n")
		go func() {
			for err := error(nil); err == nil; time.Sleep(time.Millisecond) {
				_, err = io.WriteString(busy, strings.Repeat("incr n 1\r\n", 100))
			}
		}()
		busy.ask("", "2\r\n")
		done := make(chan error)
		go func() { done <- p.follower.Shutdown(t.Context()) }()
		n := fmt.Sprint(1 + strings.Count(busy.until("", notLeader), "\n"))
		busy.ends("")
		idle.ends(notLeader)
		waiter.ends(notLeader)
		must(t, <-done)
		direct.ask("incr n 0\r\n", n+"\r\n")
	})
}

func TestShutdownRefusesWaitingConnections(t *testing.T) {
	p := newPair(t, false, nil)
	p.follower.SetRoute(relay.Route{Leader: 1})
	c := p.follower.dial().ask("mn\r\n", "")
	testutil.Eventually(t, "the follower dials", func() bool { return p.follower.dials.Load() > 0 })
	must(t, p.follower.Shutdown(t.Context()))
	c.ends(noLeader)
}

// stall opens a client of the follower that does not read its replies.
func stall(p *pair) {
	p.follower.dial().ask("set k 0 0 500000\r\n"+strings.Repeat("v", 500_000)+"\r\n", "STORED\r\n").
		ask("get"+strings.Repeat(" k", 1000)+"\r\n", "VALUE")
}

func TestShutdownEndsWithItsContext(t *testing.T) {
	p := newPair(t, false, nil)
	p.elect()
	stall(p)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := p.follower.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}

func TestShutdownDoesNotWaitForAStalledWatcher(t *testing.T) {
	p := newPair(t, false, nil)
	p.elect()
	p.follower.dial().ask("watch all\r\n", "WATCHING 0\r\n")
	writer := p.leader.dial()
	for range 24 { // more than the sockets hold
		writer.ask("set k 0 0 500000\r\n"+strings.Repeat("v", 500_000)+"\r\n", "STORED\r\n")
	}
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	must(t, p.follower.Shutdown(ctx))
}

func TestFollowerAppliesWriteTimeout(t *testing.T) {
	p := newPair(t, false, func(id uint64, c *relay.Config) {
		if id == 2 {
			c.Server.WriteTimeout = 500 * time.Millisecond
		}
	})
	p.elect()
	stall(p)
	testutil.Eventually(t, "the relay is closed", func() bool { return p.follower.Counters().Relays == 0 })
}
