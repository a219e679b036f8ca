package server

import (
	"sync"
	"sync/atomic"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

// A fakeRouter keeps each window until the test answers it. Its leader and its own terms share one Table.
type fakeRouter struct {
	backend.Backend // nil: sessions must not need the other methods
	log             *slowLog
	term            atomic.Pointer[backend.Term]

	mu      sync.Mutex // guards the rest
	windows []*sentWindow
	query   *backend.Ticket // of the latest
	queries []*sentQuery
}

type sentQuery struct {
	*backend.Query // only until it is answered
	prefix         string
	ticket         *backend.Ticket
	abandoned      bool
}

type sentWindow struct {
	*backend.Window
	ticket    *backend.Ticket
	abandoned bool
}

const (
	routedItemSize = 1 << 20
	firstRound     = 100 // above backend.Confirmed; each write takes the next one
)

func newFakeRouter() *fakeRouter {
	table := store.New(store.Options{Log: store.NewCounter(firstRound), Arena: store.NewArena(16<<20, routedItemSize), MaxItemSize: routedItemSize})
	return &fakeRouter{log: &slowLog{table: table, stable: firstRound}}
}

func (r *fakeRouter) config() Config {
	c := testConfig(nil)
	c.Backend, c.MaxItemSize = r, routedItemSize
	c.Buffers.SetLimit(8 << 20)
	return c
}

func (r *fakeRouter) Term() *backend.Term              { return r.term.Load() }
func (r *fakeRouter) Connected() bool                  { return true }
func (r *fakeRouter) Clock() int64                     { return r.log.Now() }
func (r *fakeRouter) Now() int64                       { return backend.Origin }
func (r *fakeRouter) Stable() uint64                   { return backend.Confirmed }
func (r *fakeRouter) WhenStable(_ uint64, wake func()) { wake() }
func (r *fakeRouter) Prefetch([][]byte)                {}

func (r *fakeRouter) Abandon(t *backend.Ticket) {
	if t.Cancel != nil {
		t.Cancel()
	}
}

func (r *fakeRouter) Send(w *backend.Window, t *backend.Ticket) {
	r.mu.Lock()
	defer r.mu.Unlock()
	sent := &sentWindow{Window: w, ticket: t}
	t.Cancel = func() { sent.abandoned = true }
	r.windows = append(r.windows, sent)
}

func (r *fakeRouter) Execute(req *store.Request, _ *store.Result, t *backend.Ticket) bool {
	w := &backend.Window{Allowance: routedItemSize}
	w.Add(req)
	w.Place = t.Journey.Detach()
	r.Send(w, t)
	return false
}

func (r *fakeRouter) Query(q *backend.Query, t *backend.Ticket) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	sent := &sentQuery{Query: q, prefix: q.Cursor.Prefix, ticket: t}
	t.Cancel = func() { sent.abandoned = true }
	r.query, r.queries = t, append(r.queries, sent)
	return false
}

func (r *fakeRouter) unanswered() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.windows)
}

// take returns the only unanswered window, which must have so many requests.
func (r *fakeRouter) take(t *testing.T, requests int) *sentWindow {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.windows) != 1 {
		t.Fatalf("%d windows are unanswered, want 1", len(r.windows))
	}
	w := r.windows[0]
	if r.windows = nil; w.Count != requests {
		t.Fatalf("the window has %d requests, want %d", w.Count, requests)
	}
	return w
}

// answer executes the first n requests of w.
func (r *fakeRouter) answer(w *sentWindow, n int) {
	in, out := backend.Decoder(w.Requests.Data), backend.Codec{}
	for range n {
		var req store.Request
		var res store.Result
		in.Request(&req)
		backend.Resolve(&req, r.log.Now())
		r.log.Execute(&req, &res, nil)
		out.Result(&req, &res, w.Brief)
	}
	w.Deliver(w.ticket, out.Data, true, store.OK)
}

func (w *sentWindow) fail(status store.Status) { w.Deliver(w.ticket, nil, false, status) }

// failAll completes the unanswered windows and queries.
func (r *fakeRouter) failAll() {
	for _, w := range r.windows {
		w.fail(backend.NoLeader)
	}
	for _, q := range r.queries {
		if q.ticket.Cancel != nil && !q.ticket.Done() { // A Reset clears both.
			q.ticket.Complete()
		}
	}
	r.windows, r.query, r.queries = nil, nil, nil
}

// A fakeTerm is a leadership of the node, whose rounds complete with slowLog.sync.
type fakeTerm struct {
	*backend.Term
	router *fakeRouter
	lease  fakeLease
	cutOff chan struct{}
	final  atomic.Uint64 // the last completed round, once it is deposed

	firstLost uint64
}

func (r *fakeRouter) lead() *fakeTerm {
	t := &fakeTerm{router: r, cutOff: make(chan struct{}), firstLost: 1}
	t.Term = &backend.Term{Router: r, Callers: backend.NewCallers(t.cutOff), Engine: executorBackend{r.log}, Reader: &t.lease, Completed: func() uint64 {
		if final := t.final.Load(); final != 0 {
			return final
		}
		return r.log.Stable()
	}}
	t.LastPosition = func() uint64 { return firstRound }
	t.FirstLost = func() uint64 { return t.firstLost }
	r.term.Store(t.Term)
	return t
}

// resign refuses new requests. Rounds can still complete.
func (t *fakeTerm) resign() {
	t.router.term.Store(nil)
	t.Stop()
}

func (t *fakeTerm) depose() {
	t.final.Store(t.router.log.Stable())
	close(t.cutOff)
	t.resign()
}

// A routedClient drives a session as an event loop does, which keeps only the idleState of one that is at rest.
type routedClient struct {
	*Session // nil while it is at rest
	t        *testing.T
	pool     sessionPool
	idle     idleState
	client   client
}

func (r *fakeRouter) connect(t *testing.T) *routedClient {
	c := &routedClient{t: t, pool: sessionPool{env: &New(r.config()).env}, idle: idleState{dialect: wire.Memcache}}
	t.Cleanup(func() {
		c.resume().Close()
		r.failAll() // they are charged until the Router has finished
		if n := c.pool.env.Buffers.Used(); n != 0 {
			t.Errorf("%d bytes are charged after the session has closed", n)
		}
	})
	return c
}

func (c *routedClient) resume() *Session {
	if c.Session == nil {
		c.Session = c.pool.resume(&c.idle, &c.client, func() {})
	}
	return c.Session
}

// ask gives the session the input at once, and checks all that it can send then.
func (c *routedClient) ask(in, want string) {
	c.t.Helper()
	s := c.resume()
	if in != "" {
		c.pool.lend(s)
		n := copy(s.Room(), in)
		if s.Received(n); n < len(in) {
			c.t.Fatalf("the session took %d bytes of %d", n, len(in))
		}
	}
	got := ""
	for more := true; more; {
		want := s.Step()
		more = want == WantTurn || want == WantFlush && !s.Stuck() || s.out.sendable() > 0 || s.blocked == forRequests // that wait ends by itself
		got += string(s.Output())
		s.Sent(len(s.Output()))
	}
	if err := checkHolders(s); err != nil {
		c.t.Fatalf("after %.80q: %v", in, err)
	}
	if got != want {
		c.t.Fatalf("after %.80q: got %.200q, want %.200q", in, got, want)
	}
	if c.pool.clear(s); s.atRest() {
		c.pool.park(s, &c.idle)
		if err := checkParked(s); err != nil {
			c.t.Fatalf("after %.80q: %v", in, err)
		}
		c.Session = nil
	}
	c.pool.close()
}

func (c *routedClient) awaitResending() {
	testutil.Eventually(c.t, "the quiet writes are settled", func() bool { return !c.pool.env.kept.resending.Load() })
}

// wantEnd wants the session to close after these last bytes.
func (c *routedClient) wantEnd(last string) {
	c.t.Helper()
	if c.ask("", last); c.resume().Step() != WantClose {
		c.t.Fatal("the session goes on")
	}
}

func (*fakeRouter) Sharded() bool { return false }

// A fakeLease answers gets with a miss while it is valid.
type fakeLease struct {
	valid  bool
	proofs int // that were asked for
}

func (l *fakeLease) Prove(uint64) backend.Proof {
	l.proofs++
	if l.valid {
		return backend.ByLease
	}
	return backend.Unproven
}

func (*fakeLease) Read(_ backend.Proof, _ *store.Request, res *store.Result) bool {
	res.Outcome, res.Position = store.Outcome{Status: store.NotFound}, 0
	return true
}
