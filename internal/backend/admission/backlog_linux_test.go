package admission

import (
	"io"
	"net"
	"testing"
	"time"

	"weensydb/internal/base/sys/rawsock"
	"weensydb/internal/testutil"
)

// awaitGaveUp waits until the kernel shows that the client of c has given up.
func awaitGaveUp(t *testing.T, c net.Conn) {
	testutil.Eventually(t, "the client has given up", func() (gaveUp bool) {
		rawsock.Control(c, func(fd int) { gaveUp = rawsock.GaveUp(fd) })
		return gaveUp
	})
}

func reset(c net.Conn) {
	c.(*net.TCPConn).SetLinger(0)
	c.Close()
}

func TestBacklogFollowsTheLoad(t *testing.T) {
	var b Backlog
	g, l := NewGate(Limits{}, nil), testutil.Listen(t)
	limit := func() (n int) {
		rawsock.Control(l, func(fd int) { _, n = rawsock.Backlog(fd) })
		return n
	}
	original := limit()
	clients := make([]net.Conn, 40)
	for i := range clients {
		clients[i] = testutil.Dial(t, l.Addr().String())
		clients[i].Write([]byte{byte(i)})
	}
	const impatient = 10
	for i := range clients {
		c := accept(t, l)
		first := make([]byte, 1)
		if _, err := io.ReadFull(c, first); err != nil || int(first[0]) != i {
			t.Fatalf("connection %d has sent %v, %v", i, first, err)
		}
		if i == impatient {
			reset(clients[i])
			awaitGaveUp(t, c)
		}
		b.since = time.Now().Add(-backlogPeriod) // the server accepts one connection in each period
		if gaveUp := b.Accepted(g, l, c); gaveUp != (i == impatient) {
			t.Errorf("client %d has given up: %v", i, gaveUp)
		}
		if shortened := limit() <= 4*minBacklog; shortened != (i > impatient) {
			t.Fatalf("after client %d, the limit is %d of %d", i, limit(), original)
		}
	}
	delayed := g.Delayed.Load()
	for range 32 {
		testutil.Dial(t, l.Addr().String())
		b.Accepted(g, l, accept(t, l))
	}
	if limit() != original || b.gaveUp {
		t.Errorf("after the overload, the limit is %d of %d: %+v", limit(), original, b)
	}
	if later := g.Delayed.Load() - delayed; delayed == 0 || later > 0 {
		t.Errorf("%d delays in the overload, and %d after it", delayed, later)
	}
}

func TestClientThatHasLeftGetsNoHandshake(t *testing.T) {
	r := newHandshakeRig(t)
	l := testutil.Listen(t)
	client, socket := testutil.Dial(t, l.Addr().String()), accept(t, l)
	client.Write(r.hello())
	reset(client)
	awaitGaveUp(t, socket)
	if err := <-r.serve(socket); err != net.ErrClosed || len(r.gate.turns) > 0 {
		t.Errorf("got %v, and %d turns are held", err, len(r.gate.turns))
	}
}

func accept(t *testing.T, l net.Listener) net.Conn {
	c, err := l.Accept()
	testutil.Must(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}
