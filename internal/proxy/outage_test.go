package proxy

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/testutil/packet"
	"weensydb/internal/wire"
)

func TestRestartIsHidden(t *testing.T) {
	config := weensydb.Config{Dir: t.TempDir(), Memcache: []string{testutil.ReserveAddr(t)}}
	db := openServer(t, config)
	r := startProxy(t, db.MemcacheAddr())
	text, binary := r.dial(), r.dial()
	testutil.Talk(t, text, set("n", "0", ""), "STORED\r\n")
	increment := packet.Packet{Op: packet.IncrQ, Key: "n", Extras: packet.Counter(1, 0, 0)}
	noop := packet.Packet{Op: packet.Noop}
	const rounds = 5
	for range rounds {
		testutil.Must(t, db.Close())
		io.WriteString(text, "incr n 1 noreply\r\nmn\r\n")
		io.WriteString(binary, packet.Requests(increment, noop))
		r.send("incr n 1 noreply\r\n").Close()
		testutil.Eventually(t, "the end of readiness", func() bool { return r.Ready() != nil })
		testutil.Eventually(t, "three held writes", func() bool { return r.order.linked.Load() == 3 })
		db = openServer(t, config)
		testutil.Talk(t, text, "", "MN\r\n")
		testutil.Talk(t, binary, "", packet.Replies(noop))
		testutil.Eventually(t, "the writes", func() bool { return r.order.linked.Load() == 0 })
		r.awaitReady()
	}
	testutil.Talk(t, text, "get n\r\n", hit("n", "15")+"END\r\n")
}

func TestLongGetKeepsTheFailover(t *testing.T) {
	testutil.Heavy(t)
	config := weensydb.Config{Dir: t.TempDir(), Memcache: []string{testutil.ReserveAddr(t)}}
	db := openServer(t, config)
	r := startProxy(t, db.MemcacheAddr())
	keys := strings.Repeat(" "+strings.Repeat("k", 99), 3*wire.MaxGetLine/100) + " last\r\n"
	var client net.Conn
	dbtest.InTime(t, shortLease-renewAfter, func() error { // The server stops a gat at the end of its lease.
		client = r.dial()
		return try(client, set("last", "v", "")+"gat 0"+keys, "STORED\r\n"+hit("last", "v")+"END\r\n")
	})
	testutil.Must(t, db.Close())
	io.WriteString(client, "get"+keys)
	openServer(t, config)
	testutil.Talk(t, client, "", hit("last", "v")+"END\r\n")
}

func TestUnexecutedRequestsAreSentAgain(t *testing.T) {
	f := startFake(t)
	client := startProxy(t, f.addr).send("incr a 1\r\nincr b 1\r\n")
	f.next("incr a 1").answer("1\r\n")
	f.next("incr b 1").hangUp(wire.ErrNotLeader + "\r\n")
	f.next("incr b 1").answer("2\r\n")
	testutil.Talk(t, client, "", "1\r\n2\r\n")
}

func TestReadIsRepeatedWhole(t *testing.T) {
	f := startFake(t)
	client := startProxy(t, f.addr).send("get a b\r\n")
	f.next("get a b").hangUp(hit("a", "old") + "VALUE b 0 5\r\nab")
	f.next("get a b").answer(hit("b", "new") + "END\r\n")
	testutil.Talk(t, client, "", hit("b", "new")+"END\r\n")
}

func TestUnknownOutcomeClosesTheClient(t *testing.T) {
	for request, last := range map[string]string{
		"incr n 1": "", "delete k noreply": "", "gat 5 k": hit("k", "v"), "mg k v": "", "touch k 1": wire.ErrOutcome + "\r\n",
	} {
		t.Run(request, func(t *testing.T) {
			t.Parallel()
			f := startFake(t)
			r := startProxy(t, f.addr)
			began := time.Now()
			client := r.send("get first\r\n" + request + "\r\n")
			f.next("get first").answer("END\r\n")
			loud, quiet := strings.CutSuffix(request, " noreply")
			f.next(loud).hangUp(last)
			wantClosed(t, client, "END\r\n")
			if took := time.Since(began); took < shortLease && request != "mg k v" {
				t.Errorf("the client was closed after %v, within the lease", took)
			}
			if c := &r.counters; len(f.calls) > 0 || c.Unknown.Load() != 1 || (c.LostWrites.Load() == 1) != quiet {
				t.Errorf("%d repeats, %d unknown outcomes, %d lost writes", len(f.calls), c.Unknown.Load(), c.LostWrites.Load())
			}
		})
	}
}

func (r *rig) pretendLastingRefusals() {
	r.target.Load().refusals.Store(&period{time.Now().Add(-time.Hour), time.Now()})
}

func TestOutageIsNoMiss(t *testing.T) {
	f := startFake(t)
	r := startProxy(t, f.addr)
	r.pretendLastingRefusals()
	for _, line := range []string{wire.ErrShard, wire.ErrShardBusy, wire.ErrHeld, wire.ErrStorage} {
		client := r.send("delete a\r\nget b c\r\ndelete d\r\n")
		f.next("delete a").answer(line + "\r\n")
		f.next("get b c").answer(hit("b", "v") + line + "\r\n")
		f.next("delete d").answer("DELETED\r\n")
		wantClosed(t, client, line+"\r\n")

		client = r.send("mg b v q\r\nmn\r\n") // Dalli 5 would skip the error.
		f.next("mg b v").answer(line + "\r\n")
		wantClosed(t, client, "")

		client = r.send("delete e noreply\r\nget e\r\ndelete f\r\n")
		f.next("delete e").answer(line + "\r\n")
		f.next("get e").answer(hit("e", "old") + "END\r\n")
		f.next("delete f").answer("DELETED\r\n")
		wantClosed(t, client, "")
	}
	if lost := r.counters.LostWrites.Load(); lost != 4 || len(f.calls) > 0 {
		t.Errorf("%d writes count as lost, want 4; %d were repeated", lost, len(f.calls))
	}
}

func TestRefusedRequestIsHeld(t *testing.T) {
	f := startFake(t)
	r := startProxy(t, f.addr)
	client := r.dial()
	for _, line := range refusals {
		io.WriteString(client, "delete a\r\ndelete b noreply\r\nget b\r\n")
		f.next("delete a").answer("DELETED\r\n")
		f.next("delete b").answer(line + "\r\n")
		f.next("get b").answer(hit("b", "v") + "END\r\n")
		f.next("delete b").answer("DELETED\r\n")
		f.next("get b").answer(line + "\r\n")
		f.next("get b").answer("END\r\n")
		testutil.Talk(t, client, "", "DELETED\r\nEND\r\n")
	}

	io.WriteString(client, "delete a\r\ndelete b\r\n")
	for _, reply := range []string{wire.ErrShard, "DELETED"} {
		f.next("delete a").answer(reply + "\r\n")
		f.next("delete b").answer(reply + "\r\n")
	}
	testutil.Talk(t, client, "", "DELETED\r\nDELETED\r\n")

	// Once the refusals have lasted, only quiet writes are held.
	r.pretendLastingRefusals()
	io.WriteString(client, "delete a noreply\r\n")
	f.next("delete a").answer(wire.ErrOverloaded + "\r\n")
	f.next("delete a").answer("DELETED\r\n")
	io.WriteString(client, "delete b\r\n")
	f.next("delete b").answer(wire.ErrOverloaded + "\r\n")
	io.WriteString(client, "get c\r\n")
	f.next("get c").answer(wire.ErrShard + "\r\n")
	wantClosed(t, client, wire.ErrOverloaded+"\r\n")
}

func TestLongOutage(t *testing.T) {
	db := openServer(t, weensydb.Config{Memcache: []string{testutil.ReserveAddr(t)}})
	r := startProxy(t, db.MemcacheAddr())
	r.awaitReady()
	testutil.Must(t, db.Close())
	version := packet.Requests(packet.Packet{Op: packet.Version})
	if reply, err := packet.ReadReply(r.send(version)); err != nil || reply.Value == "" {
		t.Errorf("during a short outage, version gives %v and %v", reply, err)
	}
	testutil.Talk(t, r.dial(), "version\r\n", r.version()+"\r\n")

	r.SetTarget(Target{Servers: db.MemcacheAddr(), Timeout: 100 * time.Millisecond})
	wantClosed(t, r.send("get k\r\n"), "")
	wantClosed(t, r.send("begin\r\n"), "")
	wantClosed(t, r.send(set("k", "v", " noreply")), "")
	testutil.Eventually(t, "the limit", r.target.Load().down)
	wantClosed(t, r.send(version), "")
	if c := &r.counters; c.Failed.Load() != 4 || c.LostWrites.Load() != 1 {
		t.Errorf("%d clients and %d writes count as lost, want 4 and 1", c.Failed.Load(), c.LostWrites.Load())
	}
}

func TestLogin(t *testing.T) {
	users := authtest.File(t, "app secret read,write app:", "root pass read,write,admin")
	db := openServer(t, secured(t, weensydb.SecurityFiles{AuthFile: users}))
	target := Target{Servers: db.MemcacheAddr(), Timeout: testutil.Timeout}
	r := startWith(t, Config{Memory: 8 << 20, MaxConns: 100}, target)
	await := func(want error) {
		t.Helper()
		testutil.Eventually(t, want.Error(), func() bool { return errors.Is(r.Ready(), want) })
	}
	await(handshake.ErrRequired)
	text := r.send(set("app:k", "v", ""))
	binary := r.send(packet.Requests(packet.Packet{Op: packet.Get, Key: "app:none"}))

	target.Options = handshake.Options{User: "app", Password: "wrong"}
	r.SetTarget(target)
	await(handshake.ErrRejected)

	target.Options.Password = "secret"
	r.SetTarget(target)
	testutil.Talk(t, text, "", "STORED\r\n")
	if reply, err := packet.ReadReply(binary); err != nil || reply.Status != statusNotFound {
		t.Errorf("the binary get gives %v and %v", reply, err)
	}
	testutil.Talk(t, r.dial(), "auth root pass\r\nget other\r\n", "OK\r\nEND\r\n")
	testutil.Talk(t, text, "mg other\r\n", wire.ErrDenied+"\r\n")
	wantClosed(t, r.send("get other\r\n"), "") // libmemcached would take the error for a miss
}

func TestWrongListenerIsNotReady(t *testing.T) {
	r := startProxy(t, openServer(t, weensydb.Config{Weensy: []string{"127.0.0.1:0"}}).WeensyAddr())
	testutil.Eventually(t, "the reason", func() bool { return r.Ready() == errDialect })
}

func TestCloseFinishesRequests(t *testing.T) {
	f := startFake(t)
	r := startProxy(t, f.addr)
	idle, busy := r.dial(), r.send("incr n 1\r\n")
	testutil.Talk(t, idle, "mn\r\n", "MN\r\n")
	increment := f.next("incr n 1")
	closed := make(chan struct{})
	go func() {
		r.stop(testutil.Timeout)
		close(closed)
	}()
	wantClosed(t, idle, "")
	increment.answer("1\r\n")
	wantClosed(t, busy, "1\r\n")
	testutil.Receive(t, "the end of Close", closed)
}
