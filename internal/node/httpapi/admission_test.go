package httpapi

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config"
	"weensydb/internal/node/httpapi/profiler"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
)

func TestListenersShareTheAddressLimit(t *testing.T) {
	t.Parallel()
	r := newRig(t, weensydb.Config{Cache: true, MaxConnsPerAddr: 2, Memcache: []string{"127.0.0.1:0"}})
	must(r.kv.Put(t.Context(), put("k", "")))
	firstLine(t, r.db.MemcacheAddr(), "version")
	refused(t, api.Reason_REASON_OVERLOADED, errOf(r.site.stubs(t).kv.Put(t.Context(), put("k", ""))))
	if _, line := firstLine(t, r.db.MemcacheAddr(), "version"); !strings.Contains(line, "Too many open connections") {
		t.Errorf("a third connection got %q", line)
	}
	r.wantMetrics(t, map[string]float64{"connections": 2, `shed_clients_total{reason="connection_limit"}`: 2})
}

func TestOversizedCalls(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	r, refusals := newRig(t, weensydb.Config{Cache: true}), 0.0
	for _, size := range []int{1 << 20, 5 << 20, 13 << 20} { // beyond an item, the budget and any request
		value := strings.Repeat("v", size)
		refused(t, api.Reason_REASON_TOO_LARGE, errOf(r.kv.Put(t.Context(), put("k", value))))
		// Like most HTTP/1 clients, this one reads only after it has sent all.
		c, body := testutil.Dial(t, r.addr), `{"key":"aw==","value":"`+value+value[:size/2]+`"}`
		must(io.WriteString(c, jsonHeader(api.KVServicePutProcedure, len(body))+body))
		if reply := must(http.ReadResponse(bufio.NewReader(c), nil)); reply.StatusCode != 400 {
			t.Errorf("%d bytes of JSON got %s", size, must(io.ReadAll(reply.Body)))
		}
		// curl, and a follower that forwards for an HTTP/1 client, need the same over HTTP/2.
		unsent := strings.NewReader(body)
		reply := must(r.stubs.client.Post(r.stubs.url+api.KVServicePutProcedure, "application/json", unsent))
		if reply.Body.Close(); reply.StatusCode != 400 || unsent.Len() > 0 {
			t.Errorf("got %s with %d bytes unsent", reply.Status, unsent.Len())
		}
		refusals += 3
	}
	r.wantMetrics(t, map[string]float64{`refused_writes_total{reason="too_large"}`: refusals, `refused_writes_total{reason="no_memory"}`: 0})
}

func TestTrafficIsCounted(t *testing.T) {
	t.Parallel()
	r := newRig(t, weensydb.Config{Cache: true})
	must(r.kv.Put(t.Context(), put("k", strings.Repeat("v", 50_000))))
	r.wantJSON(t, "KVService/Get", `{"key":"aw=="}`, 200, "")
	testutil.Eventually(t, "the counters match", func() bool {
		c := r.gate().Totals()
		return c.Accepted == 2 && c.BytesRead/1000 == 50 && c.BytesWritten/2000 == 33
	})
}

func TestHandshakeIsLimited(t *testing.T) {
	t.Parallel()
	ca := certs.NewCA(t)
	own := ca.Issue("server")
	s := serve(t, Options{Settings: secured(guard(t, auth.Files{TLSCert: own.CertFile, TLSKey: own.KeyFile}))})
	config := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}}
	for range 200 {
		config.NextProtos = append(config.NextProtos, strings.Repeat("p", 250))
	}
	if err := tls.Client(testutil.Dial(t, s.addr), config).Handshake(); err == nil {
		t.Error("a hello of 50 kB was accepted")
	}
}

func TestRevocationEndsUploadsAndProfiles(t *testing.T) {
	t.Parallel()
	file := authtest.File(t, "user secret read,write,admin")
	g := guard(t, auth.Files{AuthFile: file})
	s := serve(t, Options{Settings: secured(g), Profiler: profiler.Handlers()})
	db := open(t, weensydb.Config{Cache: true, Security: (*weensydb.Security)(g)})
	s.SetDB(db)
	const body = `{"key":"aw=="}`
	upload := send(t, s.addr, jsonHeader(api.KVServicePutProcedure, len(body)))
	profile := send(t, s.addr, "GET /debug/pprof/goroutine?seconds=600 HTTP/1.1\r\nHost: localhost\r\nAuthorization: "+login+"\r\n\r\n")
	testutil.Eventually(t, "both have logged in", func() bool { return s.gate().Conns() == 2 })
	authtest.Write(t, file, "user secret read")
	if err := g.Reload(); err != nil {
		t.Fatal(err)
	}
	io.WriteString(upload, body)
	if reply := must(http.ReadResponse(bufio.NewReader(upload), nil)); reply.StatusCode != 403 {
		t.Errorf("the write got %s", reply.Status)
	}
	if reply := must(http.ReadResponse(bufio.NewReader(profile), nil)); reply.StatusCode == 200 {
		t.Error("the profile was sent")
	}
}

func TestGoAway(t *testing.T) {
	t.Parallel()
	r := newRig(t, weensydb.Config{Cache: true})
	call := func(i int) string { return callHeaders(i, api.KVServiceGetProcedure) + callBody(i, get("k")) }
	idle, busy := send(t, r.addr, hello(1000)+call(1)), send(t, r.addr, hello(1000)+call(1))
	awaitFrame(t, idle, endsStream)
	awaitFrame(t, busy, endsStream)
	r.Drain()
	io.WriteString(busy, call(3))
	awaitFrame(t, busy, ofKind(goAwayFrame))
	go r.Close()
	if payload := awaitFrame(t, idle, ofKind(goAwayFrame)); payload != "\x00\x00\x00\x01\x00\x00\x00\x00" {
		t.Errorf("got %q, want last stream 1 and no error", payload)
	}
}

func TestHealthWatch(t *testing.T) {
	t.Parallel()
	s := serve(t, Options{})
	watch := func(request string) func(want string) {
		client := s.stubs(t)
		body := must(client.client.Post(client.url+"/grpc.health.v1.Health/Watch", "application/connect+json", strings.NewReader(envelope(len(request))+request))).Body
		t.Cleanup(func() { body.Close() })
		return func(want string) {
			t.Helper()
			prefix := make([]byte, 5)
			must(io.ReadFull(body, prefix))
			if got := must(io.ReadAll(io.LimitReader(body, int64(prefix[4])))); !strings.Contains(string(got), want) {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
	}
	watch(`{"service":"other"}`)("SERVICE_UNKNOWN")
	next := watch("{}")
	next("NOT_SERVING")
	s.SetDB(open(t, weensydb.Config{Cache: true}))
	next(`STATUS_SERVING"`)
	s.Drain()
	next("NOT_SERVING")
	s.beginClose()
	next("{}") // the end of the stream, without an error
}

// A failingListener fails to accept once for each token.
type failingListener struct {
	net.Listener
	failures chan struct{}
}

func (l failingListener) Accept() (net.Conn, error) {
	if _, ok := <-l.failures; ok {
		return nil, errors.New("too many open files")
	}
	return l.Listener.Accept()
}

func TestAcceptPausesAreCounted(t *testing.T) {
	t.Parallel()
	l := failingListener{must(net.Listen("tcp", "127.0.0.1:0")), make(chan struct{})}
	s := Serve(l, Options{Settings: config.Settings{Logger: quiet}})
	defer s.Close()
	defer close(l.failures)
	l.failures <- struct{}{} // during recovery
	s.SetHost(node(open(t, weensydb.Config{Cache: true})), nil)
	l.failures <- struct{}{}
	testutil.Eventually(t, "the database counts the pause", func() bool { return s.gate().Pauses.Load() > 0 && s.gate().Paused.Load() > 0 })
}
