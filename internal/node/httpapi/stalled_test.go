package httpapi

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"
	"weak"

	"connectrpc.com/connect"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
)

// withUser returns a site whose database has the user "user" and a text listener, and no timeouts.
func withUser(t *testing.T, c weensydb.Config) (*site, *weensydb.DB) {
	g := guard(t, auth.Files{AuthFile: authtest.File(t, "user secret read,write,admin")})
	c.Dir, c.Security, c.Memcache = t.TempDir(), (*weensydb.Security)(g), []string{"127.0.0.1:0"}
	s, db := serve(t, Options{Settings: secured(g)}), open(t, c)
	s.SetDB(db)
	s.want(t, "/metrics", 200, "", as("user", "secret")) // later logins need no hash
	return s, db
}

func liveMemory() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc + m.StackInuse)
}

// The test is not parallel, because it measures the memory of the process.
func TestMemoryBesideStalledClients(t *testing.T) {
	testutil.SoakOnly(t)
	const perConn, memory = 160 << 10, 64 << 20 // as in docs/dev/internals.md
	s, db := withUser(t, weensydb.Config{Memory: memory})
	healthy, ctx, large := s.stubs(t, as("user", "secret")), t.Context(), strings.Repeat("v", 900<<10)
	must(healthy.kv.Put(ctx, put("large", large)))
	must(healthy.kv.Put(ctx, put("small", "v")))
	const getPath, putPath = api.KVServiceGetProcedure, api.KVServicePutProcedure
	each := func(f func(stream int) string) string { return hello(0) + streams(400, f) }
	kinds := []string{
		each(func(i int) string { return headers(i, endStreamFlag, "GET", "/console/editor.js") }),
		each(func(i int) string { return headers(i, endStreamFlag, "GET", "/", "connection", "x") }), // it is malformed
		each(func(i int) string { return callHeaders(i, "/grpc.health.v1.Health/Check") }),
		each(func(i int) string { return callHeaders(i, getPath) }),
		each(func(i int) string { return callHeaders(i, getPath) + callBody(i, get("small")) }),
		each(func(i int) string { return callHeaders(i, getPath) + callBody(i, get("large")) }),
		hello(0) + streams(8, func(i int) string {
			return callHeaders(i, putPath) + frame(dataFrame, 0, i, envelope(900<<10)) + strings.Repeat(frame(dataFrame, 0, i, large[:16000]), 7)
		}),
		strings.Repeat("GET /console/editor.js HTTP/1.1\r\nHost: localhost\r\n\r\n", 100),
		jsonHeader(putPath, 1e6) + strings.Repeat(" ", 4e5),
		strings.Repeat(jsonHeader(getPath, 18)+`{"key":"bGFyZ2U="}`, 2),
	}
	before, clients := liveMemory(), testutil.Size(100, 1000, 1000)
	for i := range clients {
		send(t, s.addr, kinds[i%len(kinds)])
	}
	bound := int64(clients*perConn + 2*streamAllowance + 2*memory/8)
	testutil.Eventually(t, "memory is reclaimed from streams and uploads", func() bool {
		used := liveMemory() - before
		if used > bound { // What is allocated during a collection counts as live until the next.
			used = min(liveMemory(), liveMemory()) - before
		}
		if used > bound {
			t.Fatalf("%d stalled clients use %d MiB, more than %d MiB", clients, used>>20, bound>>20)
		}
		return s.gate().Reclaimed[admission.StallReply].Load() > 5 && s.gate().Reclaimed[admission.StallRequest].Load() > 0
	})
	s.want(t, "/healthz", 200, "ok")
	s.want(t, "/metrics", 200, "weensydb_ready 1", as("user", "secret"))
	s.wantJSON(t, "KVService/Get", `{"key":"c21hbGw="}`, 200, `"dg=="`, as("user", "secret"))
	must(healthy.kv.Get(ctx, get("small")))
	must(s.stubs(t, as("user", "secret")).kv.Put(ctx, put("small", "w")))
	if got := converse(t, db, "auth user secret\r\nget small\r\n"); !strings.Contains(got, "\r\nw\r\nEND") {
		t.Errorf("a text client got %q", got)
	}
}

// A small request can get the pooled buffer of a large one, and keep it by stalling.
func TestReusedBuffersAreCharged(t *testing.T) {
	t.Parallel()
	s, db := withUser(t, weensydb.Config{})
	const path, size = api.KVServiceGetProcedure, 500 << 10
	padded := jsonHeader(path, size) + `{"key":"aw=="}` + strings.Repeat(" ", size-14)
	budget := node(db).ServerConfig().Gate.Budget
	testutil.Eventually(t, "the buffer is charged", func() bool {
		conn := send(t, s.addr, padded+jsonHeader(path, 14)+"{")
		must(http.ReadResponse(bufio.NewReader(conn), nil))
		time.Sleep(10 * time.Millisecond) // for the first call to end
		return budget.Used() >= size
	})
}

// A resolution that finds no change sends nothing, and must still release its memory.
func TestIdleNameWatchHoldsNoMemory(t *testing.T) {
	t.Parallel()
	r := newRig(t, weensydb.Config{})
	names := api.NewNameServiceClient(r.stubs.client, r.stubs.url, connect.WithGRPC())
	stream := must(names.WatchName(t.Context(), &api.WatchNameRequest{Name: "web"}))
	stream.Receive()
	time.Sleep(100 * time.Millisecond) // the start of its watch causes another resolution
	testutil.Eventually(t, "the budget is free", func() bool { return r.bufferBytes() == 0 })
}

func TestGuestsLockNobodyOut(t *testing.T) {
	t.Parallel()
	for _, c := range []weensydb.Config{{MaxConns: 5}, {MaxConnsPerAddr: 5}} {
		s, db := withUser(t, c)
		for range 2 * admission.SpareConns {
			awaitFrame(t, send(t, s.addr, hello(0)+headers(1, endStreamFlag, "GET", "/console/editor.js")), ofKind(headersFrame))
		}
		if n := s.gate().Conns(); n != 5 {
			t.Errorf("%d connections count against the limit, want 5", n)
		}
		s.want(t, "/healthz", 200, "ok")
		must(s.stubs(t, as("user", "secret")).kv.Put(t.Context(), put("k", "v")))
		if _, line := firstLine(t, db.MemcacheAddr(), "auth user secret"); line != "OK\r\n" {
			t.Errorf("a text login got %q", line)
		}
	}
}

func TestUnreadScrapesBlockNoScrape(t *testing.T) {
	t.Parallel()
	s := serve(t, Options{Settings: config.Settings{WriteTimeout: time.Hour}})
	s.SetDB(open(t, weensydb.Config{Cache: true}))
	for range maxScrapes {
		awaitFrame(t, send(t, s.addr, hello(0)+headers(1, endStreamFlag, "GET", "/metrics")), ofKind(headersFrame))
	}
	s.want(t, "/metrics", 200, "weensydb_ready 1")
}

func TestMemoryIsReclaimedFromCalls(t *testing.T) {
	t.Parallel()
	const size = 900 << 10 // of the input; a Put of gRPC has 15 bytes besides its value
	large := strings.Repeat("v", size)
	for name, c := range map[string]struct {
		stall admission.Stall
		begin func(t *testing.T, s *site) (result func() string)
	}{
		"HTTP1 upload": {admission.StallRequest, func(t *testing.T, s *site) func() string {
			c := send(t, s.addr, jsonHeader(api.KVServicePutProcedure, 1e6)+strings.Repeat(" ", size))
			return func() string { return string(must(io.ReadAll(must(http.ReadResponse(bufio.NewReader(c), nil)).Body))) }
		}},
		"HTTP2 upload": {admission.StallRequest, func(t *testing.T, s *site) func() string {
			body, stalled := io.Pipe()
			t.Cleanup(func() { stalled.Close() })
			go io.WriteString(stalled, strings.Repeat(" ", size))
			stubs := s.stubs(t, as("user", "secret"))
			reply := later(func() (*http.Response, error) {
				return stubs.client.Post(stubs.url+api.KVServicePutProcedure, "application/json", body)
			})
			return func() string { return string(must(io.ReadAll(must(reply()).Body))) }
		}},
		"wait for a held key": {admission.StallWait, func(t *testing.T, s *site) func() string {
			stubs := s.stubs(t, as("user", "secret"))
			must(stubs.tx.Prepare(t.Context(), &api.PrepareRequest{Name: "t", Operations: operations(put("held", ""))}))
			reply := later(func() (*api.PutResponse, error) { return stubs.kv.Put(t.Context(), put("held", large[15:])) })
			return func() string { return fmt.Sprint(errOf(reply())) }
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, _ := withUser(t, weensydb.Config{})
			result, budget := c.begin(t, s), s.gate().Budget
			testutil.Eventually(t, "all input is charged", func() bool { return budget.Used() >= 2*size-8<<10 })
			budget.SetLimit(1 << 20)
			if got := result(); !strings.Contains(got, "not executed: out of memory") {
				t.Errorf("got %q", got)
			}
			testutil.Eventually(t, "the memory is free", func() bool { return budget.Used() == 0 })
			if reclaimed, timeouts := s.gate().Reclaimed[c.stall].Load(), s.gate().Timeouts.Load(); reclaimed != 1 || timeouts != 0 {
				t.Errorf("counted %d reclaims and %d timeouts", reclaimed, timeouts)
			}
		})
	}
}

// gRPC clients send the headers of all their calls before any message.
func TestBurstOfCallsIsServed(t *testing.T) {
	t.Parallel()
	s, _ := withUser(t, weensydb.Config{})
	const calls = 1000
	c := send(t, s.addr, hello(1<<16)+streams(calls, func(i int) string { return callHeaders(i, api.KVServicePutProcedure) })+
		streams(calls, func(i int) string { return callBody(i, put("k", "v")) }))
	for range calls {
		awaitFrame(t, c, endsStream)
	}
	if n := s.db.Load().Counters().Server.Commands["set"]; n != calls {
		t.Errorf("%d of %d calls were executed", n, calls)
	}
	testutil.Eventually(t, "the allowance is free", func() bool { return s.roster.allowance.Used() == 0 })
}

// The server reclaims an upload that gets no CPU time for admission.StallGrace. So the test is not
// parallel, and repeats a round in which that has happened.
func TestUploadsOfOneConnectionTakeTurns(t *testing.T) {
	r, value := newRig(t, weensydb.Config{Cache: true}), strings.Repeat("v", 900<<10)
	must(r.kv.Put(t.Context(), put("k", "")))
	reclaimed, failed := &r.gate().Reclaimed[admission.StallRequest], uint64(0)
	testutil.Retry(t, func() (last error) {
		var puts []func() (*api.PutResponse, error)
		for range 30 { // of which the budget holds two
			puts = append(puts, later(func() (*api.PutResponse, error) { return r.kv.Put(t.Context(), put("k", value)) }))
		}
		for _, put := range puts {
			if _, err := put(); err != nil {
				last, failed = err, failed+1
			}
		}
		if failed > reclaimed.Load() {
			t.Fatalf("%d uploads have failed, but only %d were reclaimed: %v", failed, reclaimed.Load(), last)
		}
		return last
	})
	testutil.Eventually(t, "all is released", func() bool { return r.bufferBytes() == 0 && r.roster.allowance.Used() == 0 })
}

func TestClosedConnectionIsFreed(t *testing.T) {
	t.Parallel()
	s := serve(t, Options{})
	c := send(t, s.addr, hello(0)+headers(1, endStreamFlag, "GET", "/console/editor.js"))
	awaitFrame(t, c, ofKind(headersFrame))
	var held weak.Pointer[conn]
	s.roster.cutIf(func(c *conn) bool { held = weak.Make(c); return false })
	c.Close()
	testutil.Eventually(t, "it is collected", func() bool { runtime.GC(); return held.Value() == nil })
}

func TestSilentClientsTimeOut(t *testing.T) {
	t.Parallel()
	s := serve(t, Options{Settings: config.Settings{RequestTimeout: 500 * time.Millisecond, IdleTimeout: 500 * time.Millisecond}})
	// A delayed request can arrive after the timeout. It then causes a reset, and is not counted.
	testutil.Eventually(t, "an incomplete request is counted", func() bool {
		var conns []net.Conn
		for _, input := range []string{
			"", "GET /healthz HTTP/1.1\r\n", "GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n",
			hello(0) + "\x00\x00\x08\x06\x00\x00\x00\x00\x00",
		} {
			conns = append(conns, send(t, s.addr, input))
		}
		for i, c := range conns {
			if _, err := io.ReadAll(c); errors.Is(err, os.ErrDeadlineExceeded) {
				t.Fatalf("connection %d: %v", i, err)
			}
		}
		return s.gate().Timeouts.Load() > 0
	})
	s = serve(t, Options{Settings: config.Settings{IdleTimeout: 100 * time.Millisecond}})
	awaitFrame(t, send(t, s.addr, hello(0)), ofKind(goAwayFrame))
}
