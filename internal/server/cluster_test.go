package server_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/config"
	"weensydb/internal/engine"
	"weensydb/internal/server"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

const notLeader = wire.ErrNotLeader + "\r\n"

// A term is a Server whose connections are accepted one by one. It is also the Server's Backend,
// with a log that can be frozen.
type term struct {
	*engine.Engine
	server   *server.Server
	port     net.Listener
	frozen   atomic.Uint64 // what Stable returns, if not 0
	executed atomic.Int64
}

func newTerm(t *testing.T) *term {
	logger, start := slog.New(slog.DiscardHandler), time.Now()
	local, err := engine.Open(engine.Config{Resolved: config.Settings{
		Memory: 64 << 20, MaxItemSize: 1 << 20, RequestTimeout: time.Hour, Logger: logger,
		Now: time.Now, Elapsed: func() time.Duration { return time.Since(start) },
	}.Resolve()}, wal.Options{Dir: t.TempDir(), MinSegmentSize: 16 << 20, Mode: wal.Always})
	if err != nil {
		t.Fatal(err)
	}
	local.Start()
	m := &term{Engine: local.Engine}
	resolved := config.Settings{MaxConns: 100, RequestTimeout: time.Hour, WriteTimeout: time.Hour, Logger: logger}.Resolve()
	resolved.Threads = 1
	m.server = server.New(server.Config{Resolved: resolved, Backend: m})
	if m.port, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		m.port.Close()
		m.server.Shutdown(t.Context())
		local.Close()
	})
	return m
}

func (m *term) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	defer m.executed.Add(1)
	return m.Engine.Execute(req, res, t)
}

func (m *term) Stable() uint64 {
	stable := m.Engine.Stable()
	if frozen := m.frozen.Load(); frozen != 0 {
		return frozen
	}
	return stable
}

func (m *term) WhenStable(position uint64, wake func()) {
	if m.frozen.Load() == 0 {
		m.Engine.WhenStable(position, wake)
	}
}

func (m *term) Snapshot(backend.Transfer) {} // it never ends

func (m *term) open(t *testing.T) *conn {
	c := dial(t, m.port.Addr().String())
	nc, err := m.port.Accept()
	if err != nil || !m.server.Accept(nc) {
		t.Fatal("the connection was not accepted", err)
	}
	return c
}

// begin sends requests on a new connection, and waits for some calls of Execute and for a reply.
func (m *term) begin(t *testing.T, requests string, calls int64, reply string) *conn {
	t.Helper()
	c, before := m.open(t), m.executed.Load()
	c.ask(t, requests, reply)
	testutil.Eventually(t, "the requests are executed", func() bool { return m.executed.Load() >= before+calls })
	return c
}

// hold takes the lock l and makes a prepared transaction hold the key h.
func (m *term) hold(t *testing.T) {
	c := m.open(t)
	c.send(t, "lock l 3600000\r\nbegin\r\nset h 0 0 1\r\nx\r\nprepare t\r\nset k 0 0 1\r\n1\r\nquit\r\n")
	if got, _ := io.ReadAll(c.in); !strings.Contains(string(got), "LOCKED") || !strings.Contains(string(got), "PREPARED") {
		t.Fatalf("got %q", got)
	}
}

func (m *term) value(key string) string {
	var res store.Result
	m.Engine.Execute(&store.Request{Op: store.Get, Key: []byte(key)}, &res, nil)
	return string(res.Value)
}

func TestResignEndsEverySession(t *testing.T) {
	t.Parallel()
	m := newTerm(t)
	m.hold(t)
	const unknown, later = wire.ErrOutcome + "\r\n", "set later 0 0 1\r\nx\r\n"
	cases := []struct {
		requests    string
		calls       int64
		reply, last string
	}{
		{"", 0, "", ""}, // a get may follow
		{"set q 0 0 1\r\nx\r\n", 1, "STORED\r\n", ""},
		{"protocol weensy\r\n", 0, "OK\r\n", notLeader},
		{"nowait\r\n", 0, "OK\r\n", notLeader},
		{"role\r\n", 0, "ROLE leader\r\n", notLeader},
		{"mn\r\nset later 0 0 5\r\nab", 0, "MN\r\n", notLeader},
		{"begin\r\n" + later, 0, "OK\r\nQUEUED\r\n", notLeader},
		{"lock l 1000 3600000\r\n" + later, 1, "", notLeader},
		{"recv box 3600000\r\n" + later + strings.Repeat("mn\r\n", 10_000), 1, "", notLeader},
		{"get h\r\n" + later, 1, "", ""},
		{"mg h\r\n" + later, 1, "", notLeader},
		{"begin\r\nget h\r\n" + later + "commit\r\n", 1, "OK\r\nQUEUED\r\nQUEUED\r\n", notLeader},
		{"get k h\r\n" + later, 2, "VALUE k 0 1\r\n1\r\n", ""},
		{"set q 0 0 1 noreply\r\nx\r\n", 1, "", ""},
		{"nowait\r\nset q 0 0 1 noreply\r\nx\r\n", 1, "OK\r\n", unknown},
		{"ms q 1 q\r\nx\r\nlock l 1000 3600000\r\n", 2, "", unknown},
		{"ms q 1 q\r\nx\r\nmn\r\n", 1, "MN\r\n", notLeader},
		{"mn\r\nbackup\r\n", 0, "MN\r\n", notLeader},
		{"mn\r\nsnapshot\r\n", 0, "MN\r\n", unknown},
		{"\x80\x0a" + strings.Repeat("\x00", 22), 0, "\x81\x0a" + strings.Repeat("\x00", 22), ""},
	}
	var conns []*conn
	for _, c := range cases {
		conns = append(conns, m.begin(t, c.requests, c.calls, c.reply))
	}
	if err := m.server.Resign(t.Context()); err != nil {
		t.Error(err)
	}
	for i, c := range cases {
		if got, err := io.ReadAll(conns[i].in); string(got) != c.last {
			t.Errorf("%.60q ended with %q (%v), want %q", c.requests, got, err, c.last)
		}
	}
	if m.value("later") != "" {
		t.Error("an unanswered request was executed")
	}
}

// The number of replies before the last line is exactly the number of executed requests.
func TestResignUnderLoad(t *testing.T) {
	m := newTerm(t)
	const clients = 4
	replies := make([]chan string, clients)
	for i := range replies {
		c := m.begin(t, fmt.Sprintf("nowait\r\nset n%d 0 0 1\r\n0\r\n", i), 1, "OK\r\nSTORED\r\n")
		replies[i] = make(chan string, 1)
		go func() {
			for err := error(nil); err == nil; {
				_, err = io.WriteString(c, strings.Repeat(fmt.Sprintf("incr n%d 1\r\n", i), 100))
			}
		}()
		go func() {
			all, _ := io.ReadAll(c.in)
			c.Close()
			replies[i] <- string(all)
		}()
	}
	testutil.Eventually(t, "requests are executed", func() bool { return m.executed.Load() > 2000 })
	m.server.Resign(t.Context())
	for i := range replies {
		all, ok := strings.CutSuffix(<-replies[i], notLeader)
		if n, value := strings.Count(all, "\n"), m.value(fmt.Sprint("n", i)); !ok || fmt.Sprint(n) != value {
			t.Errorf("%d replies for %s increments; last line received: %v", n, value, ok)
		}
	}
}

func TestDismissEndsTheCurrentSessions(t *testing.T) {
	m := newTerm(t)
	c := m.open(t)
	c.ask(t, "mn\r\n", "MN\r\n")
	m.server.Dismiss()
	c.expect(t, notLeader)
	c.expectEOF(t)
	m.open(t).ask(t, "role\r\n", "ROLE leader\r\n")
}

// A deposed leader's log never advances again. That may also interrupt Resign.
func TestAbortWithAFrozenLog(t *testing.T) {
	t.Parallel()
	for _, resign := range []bool{false, true} {
		m := newTerm(t)
		m.hold(t)
		m.frozen.Store(m.Engine.Stable())
		write := m.begin(t, "set k 0 0 1\r\n2\r\n", 1, "")
		dump := m.begin(t, "mg k\r\nlru_crawler metadump all\r\n", 1, "")
		others := []*conn{
			m.begin(t, "lock l 1000 3600000\r\n", 1, ""), m.begin(t, "get h\r\n", 1, ""), m.begin(t, "mn\r\nbackup\r\n", 0, "MN\r\n"),
		}
		resigned := make(chan error, 1)
		if resign {
			go func() { resigned <- m.server.Resign(t.Context()) }()
			others[2].expect(t, notLeader)
		} else {
			close(resigned)
		}
		m.server.Abort()
		ctx, cancel := context.WithTimeout(t.Context(), longWait)
		if err := errors.Join(m.server.Shutdown(ctx), <-resigned); err != nil {
			t.Error(err)
		}
		cancel()
		for _, c := range []*conn{write, dump} {
			c.expect(t, wire.ErrOutcome+"\r\n")
			c.expectEOF(t)
		}
		if locks, _ := m.Table().LocksIn(lock.Range{}, 0); locks[0].Waiting != 0 {
			t.Error("a waiter is left")
		}
	}
}
