package proxy

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/packet"
	"weensydb/internal/wire"
)

// queueUp sends requests on a new connection, which becomes waiter number n.
func (r *rig) queueUp(n int, requests string) net.Conn {
	r.t.Helper()
	conn := r.send(requests)
	r.awaitBlocked(n)
	return conn
}

func TestWaitingWritesShareAConnection(t *testing.T) {
	f := startFake(t)
	r := startProxy(t, f.addr)
	r.send("incr k 1 noreply\r\n")
	first := f.next("incr k 1")
	lasting := r.queueUp(1, "incr k 2 noreply\r\n")
	pipeline := r.queueUp(2, "ma k D3 q\r\nget other\r\nincr j 4\r\nget large\r\n")
	io.WriteString(lasting, "incr k 5 noreply\r\n")
	testutil.Eventually(t, "four batches", func() bool { return r.order.linked.Load() == 4 })
	r.queueUp(3, "delete j noreply\r\n").Close()
	first.answer("1\r\n")

	// The node does not answer, so all of these are in one round trip.
	calls := []call{f.next("incr k 2")}
	for _, want := range []string{"ma k D3", "get other", "incr j 4", "incr k 5", "delete j"} {
		calls[len(calls)-1].answer("")
		if calls = append(calls, f.next(want)); calls[len(calls)-1].conn != calls[0].conn {
			t.Errorf("%q has a connection of its own", want)
		}
	}
	calls[len(calls)-1].answer("3\r\nNF\r\nEND\r\n4\r\n8\r\nDELETED\r\n")
	f.next("get large").answer(hit("large", "v") + "END\r\n")
	testutil.Talk(t, pipeline, "", "NF\r\nEND\r\n4\r\n"+hit("large", "v")+"END\r\n")
	testutil.Talk(t, lasting, "mn\r\n", "MN\r\n")
}

func TestConvoyPassesNoOtherWrite(t *testing.T) {
	f := startFake(t)
	r := startProxy(t, f.addr)
	r.send("incr k 1 noreply\r\n")
	first := f.next("incr k 1")
	r.send("incr j 1 noreply\r\n")
	other := f.next("incr j 1")
	r.queueUp(1, "incr k 2 noreply\r\n")
	r.queueUp(2, "incr k 3 noreply\r\nincr j 3 noreply\r\n")
	first.answer("1\r\n")
	f.next("incr k 2").answer("3\r\n")
	r.send("me last\r\n")
	f.next("me last").answer("EN\r\n")
	other.answer("1\r\n")
	f.next("incr k 3").answer("6\r\n")
	f.next("incr j 3").answer("4\r\n")
}

func TestRefusalInAConvoyClosesOneClient(t *testing.T) {
	f := startFake(t)
	r := startProxy(t, f.addr)
	r.send("incr k 1 noreply\r\n")
	first := f.next("incr k 1")
	refused, other := r.queueUp(1, "incr k 2 noreply\r\n"), r.queueUp(2, "incr k 3 noreply\r\nmn\r\n")
	first.answer("1\r\n")
	f.next("incr k 2").answer(wire.ErrStorage + "\r\n")
	f.next("incr k 3").answer("4\r\n")
	wantClosed(t, refused, "")
	testutil.Talk(t, other, "", "MN\r\n")
	if lost := r.counters.LostWrites.Load(); lost != 1 {
		t.Errorf("%d writes count as lost, want 1", lost)
	}
}

// The backlog forms while the server is away. The values could be logins.
func TestBacklogKeepsItsOrderAcrossProtocols(t *testing.T) {
	for _, cache := range []bool{false, true} {
		addr := testutil.ReserveAddr(t)
		r := startProxy(t, addr)
		r.send(set("log", "a b", " noreply")).Close()
		want := "a b"
		for i := range 50 {
			testutil.Eventually(t, "the last write", func() bool { return int(r.order.linked.Load()) == i+1 })
			word := fmt.Sprint(" ", i)
			request := fmt.Sprintf("append log 0 0 %d noreply\r\n%s\r\n", len(word), word)
			if i%3 == 0 {
				request = packet.Requests(packet.Packet{Op: packet.AppendQ, Key: "log", Value: word})
			}
			r.send(request).Close()
			want += word
		}
		r.awaitBlocked(50)
		openServer(t, weensydb.Config{Memcache: []string{addr}, Cache: cache})
		testutil.Talk(t, r.dial(), "get log\r\n", hit("log", want)+"END\r\n")
	}
}

func TestStalledClientUndoesNoDelete(t *testing.T) {
	testutil.Heavy(t)
	const gets = 30
	value := strings.Repeat("v", 1000<<10)
	for memory, wantAll := range map[int64]bool{128 << 20: true, 8 << 20: false} {
		db := openServer(t, weensydb.Config{})
		r := startWith(t, Config{Memory: memory, MaxConns: 10}, Target{Servers: db.MemcacheAddr()})
		other := r.dial()
		testutil.Talk(t, other, set("large", value, ""), "STORED\r\n")
		sent := time.Now()
		page := r.send(strings.Repeat("get large\r\n", gets) + set("session", "old", " noreply") + "quit\r\n")
		testutil.Eventually(t, "the quiet write", func() bool {
			_, err := db.Get(t.Context(), "session")
			doneAfterDelay := err == nil && time.Since(sent) > maxDelay
			return r.order.linked.Load() == 1 || doneAfterDelay
		})
		testutil.Talk(t, other, "delete session\r\n", "DELETED\r\n")
		r.checkMemory()

		replies, err := io.ReadAll(page)
		testutil.Must(t, err)
		want := strings.Repeat(hit("large", value)+"END\r\n", gets)
		closed := r.counters.Slow.Load() == 1
		if !strings.HasPrefix(want, string(replies)) || (len(replies) == len(want)) != wantAll || closed == wantAll {
			t.Errorf("with %d bytes of memory, the client has got %d of %d bytes", memory, len(replies), len(want))
		}
		testutil.Talk(t, other, "get session\r\n", "END\r\n")
	}
}

func TestWriteBeforeUnreadRepliesDelaysNobody(t *testing.T) {
	r := startWith(t, Config{Memory: 8 << 20, MaxConns: 10}, Target{Servers: openServer(t, weensydb.Config{}).MemcacheAddr()})
	other, value := r.dial(), strings.Repeat("v", 100<<10)
	testutil.Talk(t, other, set("large", value, ""), "STORED\r\n")
	page := r.send(set("k", "new", " noreply") + strings.Repeat("get large\r\n", 300))
	testutil.Talk(t, page, "", "VALUE")
	testutil.Talk(t, other, "get k\r\n", hit("k", "new")+"END\r\n")
	testutil.Talk(t, page, "", strings.Repeat(hit("large", value)+"END\r\n", 300)[len("VALUE"):])
}

func TestLaterReadInAConvoyDelaysNoReply(t *testing.T) {
	f := startFake(t)
	r := startProxy(t, f.addr)
	r.send("incr k 1 noreply\r\n")
	first := f.next("incr k 1")
	leader, rider := r.queueUp(1, "ma k D2 q\r\n"), r.queueUp(2, "ma k D3 q\r\n")
	r.queueUp(3, "get slow\r\nincr k 4 noreply\r\n")
	first.answer("1\r\n")
	f.next("ma k D2").answer("NF\r\n")
	f.next("ma k D3").answer("NS\r\n")
	slow := f.next("get slow")
	testutil.Talk(t, leader, "", "NF\r\n")
	testutil.Talk(t, rider, "", "NS\r\n")
	slow.answer("END\r\n")
	f.next("incr k 4").answer("5\r\n")
}

func TestConvoyMutants(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{Name: "convoy-ignores-obstacles", Test: "TestConvoyPassesNoOtherWrite", File: "convoy.go",
			Old: "c.order.obstacleLocked(batches[i]) != nil", New: "!active && c.order.obstacleLocked(batches[i]) != nil"},
		{Name: "convoy-takes-nobody-along", Test: "TestWaitingWritesShareAConnection", File: "convoy.go",
			Old: "c.formLocked(!troubled)", New: "c.formLocked(!troubled && !active)"},
		{Name: "stalled-client-gets-no-backlog", Test: "TestStalledClientUndoesNoDelete", File: "output.go",
			Old: "o.charge(len(b), backlogShare)", New: "!active && o.charge(len(b), backlogShare)"},
		{Name: "answered-write-stays-in-the-order", Test: "TestWriteBeforeUnreadRepliesDelaysNobody", File: "exchange.go",
			Old: "e.convoy.ordered && (", New: "!active && e.convoy.ordered && ("},
	})
}
