package proxy

import (
	"io"
	"net"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
)

// awaitBlocked returns when so many clients wait for earlier writes.
func (r *rig) awaitBlocked(n int) {
	r.t.Helper()
	testutil.Eventually(r.t, "a wait for an earlier write", func() bool {
		waiting := 0
		r.eachSession(func(s *session) {
			r.order.mu.Lock()
			defer r.order.mu.Unlock()
			if s.parked {
				waiting++
			}
		})
		return waiting == n
	})
}

func TestRequestWaitsForQuietWrite(t *testing.T) {
	for _, c := range []struct{ earlier, later string }{
		{"delete k", "incr k 1"}, {"delete k", "get a k"}, {"delete k", "flush_all"}, {"flush_all", "get k"},
		{"exch a k", "delete k"},
	} {
		f := startFake(t)
		r := startProxy(t, f.addr)
		r.send(c.earlier + " noreply\r\n")
		earlier := f.next(c.earlier)
		later := r.send(c.later + "\r\n")
		r.awaitBlocked(1)
		testutil.Talk(t, r.dial(), "mn\r\n", "MN\r\n")
		if len(f.calls) > 0 {
			t.Fatalf("%q has overtaken %q", c.later, c.earlier)
		}
		earlier.answer("OK\r\n")
		f.next(c.later).answer("OK\r\n")
		testutil.Talk(t, later, "", "OK\r\n")
	}
}

// A quiet write that follows another must take its place while that one is still in flight.
func TestQuietWritesAreReadAhead(t *testing.T) {
	f := startFake(t)
	r := startProxy(t, f.addr)
	client := r.send("delete a noreply\r\n")
	first := f.next("delete a")
	io.WriteString(client, "delete b noreply\r\n")
	testutil.Eventually(t, "two writes", func() bool { return r.order.linked.Load() == 2 })
	client.Close()
	r.send("incr b 1\r\n")
	r.awaitBlocked(1)
	first.answer("DELETED\r\n")
	f.next("delete b").answer("DELETED\r\n")
	f.next("incr b 1")
}

func TestRequestWaitsForAbandonedWrite(t *testing.T) {
	for _, last := range []string{"", "quit\r\n"} {
		testAbandonedWrite(t, last)
	}
}

func testAbandonedWrite(t *testing.T, last string) {
	f := startFake(t)
	r := startProxy(t, f.addr)
	client := r.send("incr k 1\r\n")
	abandoned := f.next("incr k 1")
	io.WriteString(client, last)
	client.Close()
	testutil.Eventually(t, "the departure", func() bool { return r.order.linked.Load() == 1 })
	r.send("delete k\r\n")
	r.awaitBlocked(1)
	r.send("me other\r\n")
	f.next("me other")
	abandoned.answer("1\r\n")
	f.next("delete k")
}

func TestAwaitedWritesShareAKey(t *testing.T) {
	f := startFake(t)
	r := startProxy(t, f.addr)
	for range 3 {
		r.send("incr hot 1\r\n")
		f.next("incr hot 1")
	}
}

// everyEndIsDeparture makes a client count as having given up, however soon it closes its connection.
func everyEndIsDeparture(p *Proxy) { p.minWait = -1 }

func TestHeldRequestsOfClientThatGivesUp(t *testing.T) {
	addr := testutil.ReserveAddr(t)
	patient, impatient := startProxy(t, addr), startProxy(t, addr, everyEndIsDeparture)
	halfClosed := patient.send(set("patient", "1", ""))
	halfClosed.(*net.TCPConn).CloseWrite()
	impatient.send(set("quiet", "1", " noreply") + set("awaited", "1", "")).Close()
	impatient.send(set("first", "like login", "") + set("next", "1", " noreply") + "mn\r\n").Close()
	testutil.Eventually(t, "the departures", func() bool { return impatient.counters.Departures.Load() == 2 })
	openServer(t, weensydb.Config{Memcache: []string{addr}})
	wantClosed(t, halfClosed, "STORED\r\n")
	testutil.Talk(t, impatient.dial(), "get quiet awaited\r\n", hit("quiet", "1")+"END\r\n")
	testutil.Talk(t, impatient.dial(), "get next first\r\n", hit("next", "1")+"END\r\n")
}

func TestNodeSeesDeparture(t *testing.T) {
	f := startFake(t)
	r := startProxy(t, f.addr, everyEndIsDeparture)
	client := r.send("get k\r\n")
	get := f.next("get k")
	testutil.Eventually(t, "the end of the write", func() (sent bool) {
		r.eachSession(func(s *session) {
			s.mu.Lock()
			defer s.mu.Unlock()
			sent = s.borrowed != nil
		})
		return sent
	})
	client.Close()
	wantClosed(t, get.conn, "")
}
