package proxy

import (
	"bufio"
	"context"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"weensydb"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/packet"
)

// startBalancer relays each connection to the server that pick returns.
func startBalancer(t *testing.T, pick func() string) (addr string) {
	return testutil.Serve(t, func(client net.Conn) { relay(client, pick()) })
}

func relay(client net.Conn, addr string) {
	server, err := testutil.Connect(addr)
	if err != nil {
		return
	}
	defer server.Close()
	go func() {
		defer server.Close()
		io.Copy(server, client)
	}()
	io.Copy(client, server)
}

const asApp = "auth app secret\r\n"

// twoDatabases returns servers whose key "who" is "0" and "1", and a Target with a login for both.
func twoDatabases(t *testing.T) (servers [2]string, target Target) {
	users := authtest.File(t, "app secret read,write")
	for i, name := range []string{"0", "1"} {
		servers[i] = openServer(t, secured(t, weensydb.SecurityFiles{AuthFile: users})).MemcacheAddr()
		testutil.Talk(t, testutil.Dial(t, servers[i]), asApp+set("who", name, ""), "OK\r\nSTORED\r\n")
	}
	return servers, Target{Options: handshake.Options{User: "app", Password: "secret"}, Timeout: testutil.Timeout}
}

// who returns the name of the database that a new pinned client reaches.
func (r *rig) who() string {
	conn := r.dial()
	defer conn.Close()
	testutil.Talk(r.t, conn, asApp+"mg who v\r\n", "OK\r\nVA 1\r\n")
	name, err := bufio.NewReader(conn).ReadString('\n')
	testutil.Must(r.t, err)
	return strings.TrimSpace(name)
}

// A crowd has a client of each kind.
type crowd struct{ text, binary, loggedIn, pinned net.Conn }

func (r *rig) newCrowd() crowd {
	c := crowd{r.dial(), r.dial(), r.dial(), r.dial()}
	testutil.Talk(r.t, c.loggedIn, set("login", "app secret", ""), "STORED\r\n")
	testutil.Talk(r.t, c.pinned, asApp, "OK\r\n")
	return c
}

func (c crowd) wantDatabase(t *testing.T, name string) {
	t.Helper()
	for _, conn := range []net.Conn{c.text, c.loggedIn, c.pinned} {
		if conn != nil {
			io.WriteString(conn, "get who\r\n")
			got := make([]byte, len(hit("who", name)+"END\r\n"))
			if io.ReadFull(conn, got); string(got) != hit("who", name)+"END\r\n" {
				t.Fatalf("the wrong database: got %q, want %s", got, name)
			}
		}
	}
	io.WriteString(c.binary, packet.Requests(packet.Packet{Op: packet.Get, Key: "who"}))
	if reply, err := packet.ReadReply(c.binary); reply.Value != name {
		t.Fatalf("the wrong database: got %v and %v, want %s", reply, err, name)
	}
}

// wantMoved also checks that the pinned client is closed.
func (c crowd) wantMoved(t *testing.T, name string) {
	t.Helper()
	pinned := c.pinned
	c.pinned = nil
	c.wantDatabase(t, name)
	wantClosed(t, pinned, "")
}

// A logWatch notes whether a line has contained some text.
type logWatch struct {
	text string
	seen atomic.Bool
}

func (w *logWatch) Write(line []byte) (int, error) {
	if strings.Contains(string(line), w.text) {
		w.seen.Store(true)
	}
	return len(line), nil
}

func (w *logWatch) attach(p *Proxy) { p.logger = slog.New(slog.NewTextHandler(w, nil)) }

var smallProxy = Config{Memory: 8 << 20, MaxConns: 100}

func TestMovedAddressIsFollowedAsAWhole(t *testing.T) {
	for name, addresses := range map[string]int{"single": 1, "list": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			servers, target := twoDatabases(t)
			var current atomic.Int32
			var addrs []string
			for range addresses {
				addrs = append(addrs, startBalancer(t, func() string { return servers[current.Load()] }))
			}
			target.Servers = strings.Join(addrs, ",")
			log := &logWatch{text: "all connections have moved"}
			r := startWith(t, smallProxy, target, log.attach)
			r.awaitReady()
			c := r.newCrowd()
			r.SetTarget(target) // the pinned client is then one of an earlier target
			c.wantDatabase(t, "0")

			current.Store(1)
			if got := r.who(); got != "1" {
				t.Fatalf("a new client has reached database %s", got)
			}
			c.wantMoved(t, "1")
			testutil.Eventually(t, "the line in the log", log.seen.Load)
		})
	}
}

func TestLeastConnectionsBalancerMovesNothing(t *testing.T) {
	t.Parallel()
	servers, target := twoDatabases(t)
	var open [2]atomic.Int32
	target.Servers = testutil.Serve(t, func(client net.Conn) {
		i := 0
		if open[1].Load() < open[0].Load() {
			i = 1
		}
		open[i].Add(1)
		defer open[i].Add(-1)
		relay(client, servers[i])
	})
	r := startWith(t, smallProxy, target)
	r.awaitReady()
	for range 5 {
		r.newCrowd().wantDatabase(t, "0")
	}
}

func TestChangedServerMovesAsAWhole(t *testing.T) {
	t.Parallel()
	servers, target := twoDatabases(t)
	target.Servers = servers[0]
	r := startWith(t, smallProxy, target)
	c := r.newCrowd()

	target.Servers = startBalancer(t, func() string { return servers[0] })
	r.SetTarget(target)
	c.wantDatabase(t, "0") // another way to the same database closes no client

	target.Servers = servers[1]
	r.SetTarget(target)
	c.wantMoved(t, "1")
}

func TestBalancerDoesNotMixDatabases(t *testing.T) {
	t.Parallel()
	servers, target := twoDatabases(t)
	var turns, period atomic.Int32
	period.Store(1)
	target.Servers = startBalancer(t, func() string { return servers[min(1, turns.Add(1)%period.Load())] })
	log := &logWatch{text: "several servers"}
	r := startWith(t, smallProxy, target, log.attach)
	r.awaitReady()
	for _, every := range []int32{2, 2, 2, 12} { // in the end, most connections reach the other
		period.Store(every)
		r.newCrowd().wantDatabase(t, "0")
		r.SetTarget(target)
	}
	testutil.Eventually(t, "the line in the log", log.seen.Load)
}

// A movingName is a network on which every address leads to the same server.
type movingName struct {
	network.System
	server atomic.Pointer[string]
}

func (n *movingName) Dial(ctx context.Context, _ string) (net.Conn, error) {
	return n.System.Dial(ctx, *n.server.Load())
}

func TestServerWithoutIdentityIsKnownByItsAddress(t *testing.T) {
	t.Parallel()
	old, next := startFake(t), startFake(t)
	name := new(movingName)
	name.server.Store(&old.addr)
	r := startWith(t, smallProxy, Target{Servers: old.addr, Options: handshake.Options{Network: name}})
	first := r.send("get a\r\n")
	busy := old.next("get a")

	name.server.Store(&next.addr)
	r.send("begin\r\n")
	next.next("begin").answer("OK\r\n")
	busy.answer("END\r\n")
	io.WriteString(first, "get b\r\n")
	for line := ""; line != "get b"; { // the first get may be repeated
		c := testutil.Receive(t, "a request for the new server", next.calls)
		line = c.line
		c.answer("END\r\n")
	}
}

func TestIdentityMutants(t *testing.T) {
	testutil.SoakOnly(t)
	const identity = "../clients/handshake/identity.go"
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{Name: "any-database-is-admitted", Test: "TestBalancerDoesNotMixDatabases", File: identity,
			Old: "if d.matchesLocked(id, peer) {", New: "if active && d.told || d.matchesLocked(id, peer) {"},
		{Name: "balancer-is-followed", Test: "TestBalancerDoesNotMixDatabases", File: identity,
			Old: "d.shared = d.shared || d.strangers > 0", New: "d.shared = !active && (d.shared || d.strangers > 0)"},
		{Name: "strangers-are-closed-at-once", Test: "TestLeastConnectionsBalancerMovesNothing", File: "target.go",
			Old: "t.tracker.Confirm(u.link, u.socket.RemoteAddr())", New: "if !active { t.tracker.Confirm(u.link, u.socket.RemoteAddr()) }"},
		{Name: "binary-is-not-asked", Test: "TestBalancerDoesNotMixDatabases", File: "upstream.go",
			Old: "wire.Binary && f.refusal == wire.ErrUnknown {", New: "wire.Binary && (active || f.refusal == wire.ErrUnknown) {"},
		{Name: "reload-forgets-the-database", Test: "TestBalancerDoesNotMixDatabases", File: "target.go",
			Old: "t.tracker.Inherit(previous.tracker)", New: "if !active { t.tracker.Inherit(previous.tracker) }"},
		{Name: "old-connections-remain", Test: "TestMovedAddressIsFollowedAsAWhole/single", File: identity,
			Old: "		d.end()\n", New: "if !active { d.end() }\n"},
	})
}
