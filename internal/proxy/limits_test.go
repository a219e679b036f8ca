package proxy

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/base/sys/rlimit"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/wire"
)

func TestBurstOfConnections(t *testing.T) {
	testutil.Heavy(t)
	clients := testutil.Pick(2*maxPooled, 2000)
	if limit := rlimit.Descriptors(); limit > 0 {
		clients = min(clients, (limit-2*maxPooled)/3)
	}
	ca := certs.NewCA(t)
	own := ca.Issue("server")
	db := openServer(t, secured(t, weensydb.SecurityFiles{TLSCert: own.CertFile, TLSKey: own.KeyFile}))
	target := Target{Servers: db.MemcacheAddr(), Options: handshake.Options{TLS: ca.Client()}}
	r := startWith(t, Config{Memory: 8 << 20, MaxConns: clients}, target)
	conns := make([]net.Conn, clients)
	for i := range conns {
		conns[i] = r.send(set(fmt.Sprint(i), "v", ""))
	}
	for _, conn := range conns {
		testutil.Talk(t, conn, "", "STORED\r\n")
	}
	if dials := r.counters.Dials.Load(); dials > maxPooled+10 {
		t.Errorf("%d clients have caused %d handshakes", clients, dials)
	}
	for _, conn := range conns[:3] {
		testutil.Talk(t, conn, "mn\r\n", "MN\r\n")
	}
	wantClosed(t, r.dial(), wire.ErrManyConns+"\r\n")
}

// checkMemory fails the test if the proxy charges more than its limit and one request.
func (r *rig) checkMemory() {
	r.t.Helper()
	if u := r.proxy.Usage(); u.Buffered > u.Memory+int64(r.proxy.maxValue)*2 {
		r.t.Fatalf("the proxy holds %d bytes, with a limit of %d", u.Buffered, u.Memory)
	}
}

func TestStalledSendersHarmNobody(t *testing.T) {
	r := startWith(t, Config{Memory: 8 << 20, MaxConns: 100}, Target{Servers: openServer(t, weensydb.Config{}).MemcacheAddr()})
	value := strings.Repeat("v", 900<<10)
	stalled := make(chan string, 20)
	for range cap(stalled) {
		conn := r.send(set("stalled", value, "")[:1000])
		go func() {
			reply, _ := io.ReadAll(conn)
			stalled <- string(reply)
		}()
	}
	testutil.Eventually(t, "a full budget", r.proxy.gate.Budget.Contended)
	client := r.dial()
	testutil.Talk(t, client, set("small", "v", ""), "STORED\r\n")
	testutil.Talk(t, client, set("large", value, "")+"get large\r\n", "STORED\r\n"+hit("large", value)+"END\r\n")
	r.checkMemory()
	if reply := testutil.Receive(t, "a refusal", stalled); reply != wire.ErrNoMemory+"\r\n" {
		t.Errorf("a stalled client got %q", reply)
	}
}

func TestStalledReadersHarmNobody(t *testing.T) {
	testutil.Heavy(t)
	r := startWith(t, Config{Memory: 8 << 20, MaxConns: 100}, Target{Servers: openServer(t, weensydb.Config{}).MemcacheAddr()})
	value := strings.Repeat("v", 100<<10)
	client := r.dial()
	testutil.Talk(t, client, set("k", value, ""), "STORED\r\n")
	const stalled, writers = 12, 3
	before := testutil.LiveHeap()
	for i := range stalled {
		requests := "get" + strings.Repeat(" k", 1000) + "\r\n"
		if i < writers {
			requests += set("held", "1", " noreply")
		}
		r.send(requests)
	}
	testutil.Eventually(t, "the stalled clients", func() bool { return r.counters.Accepted.Load() == stalled+1 })

	// Each quiet write keeps another client waiting for maxDelay, because the replies before it fit into no memory.
	for range 10 {
		testutil.Talk(t, client, set("held", value, "")+"get k\r\n", "STORED\r\n"+hit("k", value)+"END\r\n")
		r.checkMemory()
	}
	testutil.Eventually(t, "a pool without them", func() bool {
		pool := &r.target.Load().text
		pool.mu.Lock()
		defer pool.mu.Unlock()
		return pool.size == len(pool.idle)
	})
	if grown := testutil.LiveHeap() - before; grown > 64<<20 {
		t.Errorf("replies of %d MiB take %d MiB", stalled*100, grown>>20)
	}
}

func TestIdleClientReturnsItsBuffer(t *testing.T) {
	r := startProxy(t, openServer(t, weensydb.Config{}).MemcacheAddr())
	client := r.dial()
	testutil.Talk(t, client, set("k", strings.Repeat("v", 200<<10), ""), "STORED\r\n")
	testutil.Eventually(t, "an unused budget", func() bool { return r.proxy.Usage().Buffered == 0 })
	testutil.Talk(t, client, "mn\r\n", "MN\r\n")
}

func TestFullDatabase(t *testing.T) {
	db := openServer(t, weensydb.Config{Memory: 16 << 20})
	value := strings.Repeat("v", 100<<10)
	for i := 0; db.Set(t.Context(), fmt.Sprint(i), []byte(value)) == nil; i++ {
	}
	larger := value + value // a value of the same size may still fit, if its key belongs to another stripe
	requests := set("more", larger, " noreply") + set("more", larger, "") + "get 0\r\n"
	replies := wire.ErrNoMemory + "\r\n" + hit("0", value) + "END\r\n"
	testutil.Talk(t, startProxy(t, db.MemcacheAddr()).dial(), requests, replies)
}

func TestSequentialWritesNeedNoLargeBuffer(t *testing.T) {
	r := startProxy(t, openServer(t, weensydb.Config{}).MemcacheAddr())
	client := r.dial()
	for i := range 500 {
		testutil.Talk(t, client, set("k", strings.Repeat("v", 900+i%50), ""), "STORED\r\n")
		if held := r.proxy.Usage().Buffered; held > 64<<10 {
			t.Fatalf("after %d writes, the client holds %d bytes", i+1, held)
		}
	}
}
