package server

import (
	"bufio"
	"context"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/backend/admission"
	"weensydb/internal/server/endpoint"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

// serveOwned serves a listener that the loops may take over, and returns its loopback address.
func serveOwned(t *testing.T, s *Server) string {
	l, err := endpoint.ListenTCP("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go s.Serve(endpoint.Listener{Listener: l}, wire.Memcache)
	return l.Addr().String()
}

// noop returns the reply to mn, or "".
func noop(c net.Conn) string {
	c.Write([]byte("mn\r\n"))
	line, _ := bufio.NewReader(c).ReadString('\n')
	return line
}

func acceptingServer(t *testing.T, limits admission.Limits) (*Server, string) {
	config := testConfig(newSlowLog())
	config.Threads, config.Gate = 2, admission.NewGate(limits, config.Buffers)
	s := New(config)
	s.portable = false
	s.startLoops()
	t.Cleanup(func() { s.Shutdown(context.Background()) })
	return s, serveOwned(t, s)
}

// TestLoopAcceptsLikeGoroutine compares a connection that a loop has accepted with one from net.Listener.
func TestLoopAcceptsLikeGoroutine(t *testing.T) {
	s, owned := acceptingServer(t, admission.Limits{MaxConns: 10})
	l := testutil.Listen(t)
	go s.Serve(endpoint.Listener{Listener: l}, wire.Memcache)
	var options [2][6]int
	var loops [2]*loop
	for i, addr := range []string{owned, l.Addr().String()} {
		c := testutil.Dial(t, addr)
		if got := noop(c); got != "MN\r\n" {
			t.Fatalf("%q", got)
		}
		if n := s.env.Gate.Dispatched.Load(); n != uint64(i) {
			t.Errorf("after connection %d, goroutines have accepted %d", i, n)
		}
		p := s.connsNow()[i].(*sock)
		if p.remote != "tcp:"+c.LocalAddr().String() || p.local.Value() != "tcp:"+addr {
			t.Errorf("connection %d is from %s to %s", i, p.remote, p.local.Value())
		}
		p.loop.mu.Lock() // the loop owns fd, and takes this lock in each round
		fd := p.fd
		p.loop.mu.Unlock()
		loops[i] = p.loop
		options[i][0], _ = syscall.GetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_KEEPALIVE)
		for j, name := range []int{syscall.TCP_NODELAY, tcpNotSentLowat, syscall.TCP_KEEPIDLE, syscall.TCP_KEEPINTVL, syscall.TCP_KEEPCNT} {
			options[i][1+j], _ = syscall.GetsockoptInt(fd, syscall.IPPROTO_TCP, name)
		}
	}
	if options[0] != options[1] || options[0][2] != endpoint.MinUnsent {
		t.Errorf("socket options %v, and from net.Listener %v", options[0], options[1])
	}
	if loops[0] == loops[1] {
		t.Error("one loop has both connections")
	}
}

func TestLoopLeavesRefusalsToGoroutine(t *testing.T) {
	for _, limits := range []admission.Limits{{MaxConns: 1}, {MaxConns: 10, MaxConnsPerAddr: 1}} {
		s, addr := acceptingServer(t, limits)
		gate := s.env.Gate
		for round := range uint64(3) {
			first := testutil.Dial(t, addr)
			if got := noop(first); got != "MN\r\n" {
				t.Fatalf("the first connection: %q", got)
			}
			if got := noop(testutil.Dial(t, addr)); !strings.HasPrefix(got, wire.ErrManyConns) {
				t.Fatalf("the second connection: %q", got)
			}
			if a, r := gate.Accepted.Load(), gate.Rejected.Load(); a != round+1 || r != a {
				t.Fatalf("round %d: %d accepted, %d rejected", round, a, r)
			}
			first.Close()
			testutil.Eventually(t, "a free place", func() bool { return gate.Conns() == 0 })
		}
	}
	s, addr := acceptingServer(t, admission.Limits{MaxConns: 10, Allow: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}})
	if got := noop(testutil.Dial(t, addr)); got != "" || s.env.Gate.Barred.Load() != 1 {
		t.Errorf("a barred client got %q, and %d are counted", got, s.env.Gate.Barred.Load())
	}
}

func TestShutdownClosesAcceptor(t *testing.T) {
	s, addr := acceptingServer(t, admission.Limits{MaxConns: 10})
	c := testutil.Dial(t, addr)
	noop(c)
	c.Close()
	s.loops.all[0].mu.Lock()
	a := s.loops.all[0].acceptors[0]
	s.loops.all[0].mu.Unlock()
	s.Shutdown(context.Background())
	if _, err := a.Accept(); err != net.ErrClosed || a.next() != nil {
		t.Errorf("Accept after Shutdown: %v", err)
	}
}

// acceptorRig returns an acceptor whose loop does not run, but watches it, with n connections in its queue.
func acceptorRig(t *testing.T, maxConns, n int) (*acceptor, []net.Conn) {
	config := testConfig(newSlowLog())
	config.Gate = admission.NewGate(admission.Limits{MaxConns: maxConns}, config.Buffers)
	l := idleLoops(t, config)[0]
	listener, err := endpoint.ListenTCP("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	a := l.server.loops.listen(endpoint.Listener{Listener: listener}, wire.Memcache).(*acceptor)
	t.Cleanup(func() {
		a.Close()
		for _, p := range l.server.connsNow() {
			l.remove(p.(*sock))
		}
	})
	a.acceptOrWatch()
	var clients []net.Conn
	for range n {
		clients = append(clients, testutil.Dial(t, a.addr.String()))
	}
	testutil.Eventually(t, "a full queue", func() bool { return a.queued(n) == n })
	return a, clients
}

// TestLoopAcceptsFewPerRound checks that no connection is skipped, even if its client has sent a write and left.
func TestLoopAcceptsFewPerRound(t *testing.T) {
	const rounds, write = 5, "set k 0 0 1 noreply\r\nx\r\n"
	a, clients := acceptorRig(t, 100, rounds*admission.AcceptBatch)
	l, gate := a.loop, a.loop.server.env.Gate
	for _, c := range clients {
		c.Write([]byte(write))
		c.Close()
	}
	for round := 1; round <= rounds; round++ {
		l.accept(a.id)
		if n := int(gate.Accepted.Load()); n != round*admission.AcceptBatch {
			t.Fatalf("%d connections were accepted in %d rounds", n, round)
		}
	}
	testutil.Eventually(t, "all writes are read", func() bool {
		l.serve(l.sift(l.poller.poll()))
		return int(gate.BytesRead.Load()) == len(clients)*len(write)
	})
}

// TestAcceptEmptiesQueue checks that refusals do not take a round of the loop each, and that Accept
// drops connections that have lost their address, which would pass an allow list.
func TestAcceptEmptiesQueue(t *testing.T) {
	a, clients := acceptorRig(t, 0, 6)
	for _, c := range clients[1:3] {
		c.(*net.TCPConn).SetLinger(0)
		c.Close()
	}
	a.loop.sift(a.loop.poller.poll())
	syscall.Close((<-a.passed).fd)
	for i := 1; i < len(clients); i++ {
		nc, err := a.Accept()
		if err != nil || nc.RemoteAddr() == nil {
			t.Fatalf("connection %d: %v, %v", i, nc, err)
		}
		nc.Close()
		if nc.RemoteAddr().String() == clients[len(clients)-1].LocalAddr().String() {
			return
		}
	}
	t.Error("the last connection was not accepted")
}
