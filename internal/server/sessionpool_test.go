package server

import (
	"strconv"
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

// A pooledClient is a connection that has a session only while there is work.
type pooledClient struct {
	pool    *sessionPool
	idle    idleState
	client  client
	session *Session
}

// say lets the client send in, and returns what it gets.
func (c *pooledClient) say(in string) string {
	if c.session == nil {
		c.session = c.pool.resume(&c.idle, &c.client, func() {})
	}
	c.pool.lend(c.session)
	out := drive(c.session, in)
	c.pool.clear(c.session)
	if c.session.atRest() {
		c.pool.park(c.session, &c.idle)
		if err := checkParked(c.session); err != nil {
			return err.Error()
		}
		c.session = nil
	}
	return out
}

// keyInOtherStripe returns a key whose reads do not wait for writes to key. Each Table hashes keys
// with a seed of its own, so no fixed key will do. It leaves key absent and the log stable.
func keyInOtherStripe(l *slowLog, key string) string {
	position := func(op store.Op, key string) uint64 {
		var res store.Result
		l.table.Execute(&store.Request{Op: op, Key: []byte(key)}, l.Now(), &res)
		return res.Position
	}
	position(store.Set, key)
	l.sync(position(store.Delete, key))
	for i := 0; ; i++ {
		if other := strconv.Itoa(i); position(store.Get, other) < l.Stable() {
			return other
		}
	}
}

// TestPoolSharesSessions: two clients share a session when they have nothing under way, and
// neither notices.
func TestPoolSharesSessions(t *testing.T) {
	l := newSlowLog()
	e := &env{Config: testConfig(l)}
	d := &sessionPool{env: e}
	a := &pooledClient{pool: d, idle: idleState{dialect: wire.Memcache}}
	b := &pooledClient{pool: d, idle: idleState{dialect: wire.Weensy}}
	getOther := "get " + keyInOtherStripe(l, "a") + "\r\n"
	for i, step := range []struct {
		client   *pooledClient
		in, out  string
		sessions int // that are held afterwards
	}{
		{a, "get a\r\n", "END\r\n", 0},
		{b, "get a\r\n", "END\r\n", 0},
		{a, "\x80get a\r\n", "ERROR\r\n", 0}, // not its first byte
		{a, "get ", "", 1},
		{b, "GET b\r\n", "END\r\n", 1},
		{a, "b\r\n", "END\r\n", 0},
		{a, "set a 0 0 1 noreply\r\nx\r\n", "", 0},
		{b, getOther, "END\r\n", 0},
		{a, "mn\r\n", "", 1}, // the set is not stable
		{b, getOther, "END\r\n", 1},
	} {
		if got := step.client.say(step.in); got != step.out {
			t.Fatalf("step %d: %q is answered with %q, want %q", i, step.in, got, step.out)
		}
		held := 0
		for _, c := range []*pooledClient{a, b} {
			if c.session != nil {
				held++
			}
		}
		if held != step.sessions {
			t.Fatalf("step %d: %d sessions are held, want %d", i, held, step.sessions)
		}
	}
	l.sync(l.Stable() + 1)
	if got := a.say(""); got != "MN\r\n" || a.session != nil {
		t.Fatalf("when all is stable: %q", got)
	}
	// The broken variant: without its idle state the client gets an answer too early.
	a.say("delete a noreply\r\n")
	if a.idle.newest = 0; a.say("mn\r\n") != "MN\r\n" {
		t.Error("the test above would not see that a position is forgotten")
	}
	if d.close(); e.Buffers.Used() != 0 {
		t.Errorf("%d bytes of buffers are lent to nobody", e.Buffers.Used())
	}
}

// useSessions has n clients hold a session at the same time, and returns how many of them the pool had.
func useSessions(p *sessionPool, n int) (reused int) {
	before := len(p.sessions)
	held := make([]*Session, n)
	for i := range held {
		held[i] = p.resume(&idleState{dialect: wire.Memcache}, new(client), func() {})
	}
	reused = before - len(p.sessions)
	for _, s := range held {
		p.park(s, new(idleState))
	}
	return reused
}

func wantSurplus(t *testing.T, p *sessionPool, when string, want int) {
	t.Helper()
	if got, used := len(p.sessions), p.env.Buffers.Used(); got != poolSessions+want || used != int64(want)*sessionCost {
		t.Fatalf("%s: %d sessions are charged %d bytes, want a surplus of %d", when, got, used, want)
	}
}

func TestPoolSurplus(t *testing.T) {
	p := &sessionPool{env: &env{Config: testConfig(newSlowLog())}}
	useSessions(p, poolSessions+40)
	wantSurplus(t, p, "after a burst", 40)
	p.trim()
	if reused := useSessions(p, poolSessions+30); reused != poolSessions+30 {
		t.Errorf("the next burst has reused %d sessions", reused)
	}
	p.trim()
	wantSurplus(t, p, "after a smaller burst", 30)
	p.trim()
	wantSurplus(t, p, "when idle", 0)

	useSessions(p, poolSessions+30)
	p.env.Buffers.SetLimit(p.env.Buffers.Used())
	p.trim()
	wantSurplus(t, p, "when memory is scarce", 0)
}

func TestPoolSurplusLeavesMemoryPlentiful(t *testing.T) {
	p := &sessionPool{env: &env{Config: testConfig(newSlowLog())}}
	budget := p.env.Buffers
	useSessions(p, int(budget.Limit()/sessionCost))
	if used := budget.Used(); used == 0 || used > budget.Limit()/3 {
		t.Errorf("the surplus takes %d of %d bytes", used, budget.Limit())
	}
	if p.close(); budget.Used() != 0 {
		t.Errorf("%d bytes are still charged", budget.Used())
	}
}

func TestPoolMutants(t *testing.T) {
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "the surplus is not charged", Test: "TestPoolSurplus",
		File: "sessionpool.go", Old: "|| p.chargeSurplus()", New: "|| active || p.chargeSurplus()",
	}, {
		Name: "the surplus outlasts a shortage", Test: "TestPoolSurplus",
		File: "sessionpool.go", Old: "if p.env.Buffers.Scarce() {", New: "if p.env.Buffers.Scarce() && !active {",
	}})
}

// TestPoolWhileTheLogIsBusy: however many wait for room in the log, whose requests keep
// their buffers, there is memory for who does not.
func TestPoolWhileTheLogIsBusy(t *testing.T) {
	e := &env{Config: testConfig(&busyLog{slowLog: newSlowLog(), busy: true})}
	d := &sessionPool{env: e}
	for range 100 {
		c := &pooledClient{pool: d, idle: idleState{dialect: wire.Memcache}}
		if c.say("set a 0 0 1\r\nx\r\n"); !c.session.Waiting() {
			t.Fatal("it does not wait")
		}
	}
	if lent, limit := e.Buffers.Used(), e.Buffers.Limit(); lent > limit*3/4 {
		t.Errorf("they hold %d of %d bytes", lent, limit)
	}
}

// TestPoolWithoutMemory: what goes on after a wait finds room for its reply, also if there
// are no buffers left to lend.
func TestPoolWithoutMemory(t *testing.T) {
	l := &postman{slowLog: newSlowLog()}
	e := &env{Config: testConfig(l)}
	d := &sessionPool{env: e}
	a := &pooledClient{pool: d, idle: idleState{dialect: wire.Memcache}}
	b := &pooledClient{pool: d, idle: idleState{dialect: wire.Memcache}}
	a.say("snapshot\r\n")
	b.say("set a 0 0 900\r\n" + strings.Repeat("x", 900) + "\r\n" + strings.Repeat("get a\r\n", 3) + "take box 1000 1000\r\n")
	transfer := <-l.transfers
	d.close()
	e.Buffers.SetLimit(0)

	transfer.Announce(1, 2)
	if got := a.say("") + a.say("mn\r\n"); got != "SNAPSHOT 1 2\r\nMN\r\n" {
		t.Errorf("after a snapshot: %q", got)
	}
	l.letter.Answer.Body = make([]byte, 100_000)
	l.grant()
	if got := b.say(""); got != "" {
		t.Errorf("the set is not stable: %q", got)
	}
	l.sync(1)
	b.say("") // the replies before it
	if got := b.say("") + b.say("mn\r\n"); got != wire.ErrNoMemoryGet+"\r\nMN\r\n" {
		t.Errorf("for a message without room: %q", got)
	}
}

// TestPoolParksWaiter: of a client that waits for a lock little is kept, and it gets its answer.
func TestPoolParksWaiter(t *testing.T) {
	l := &postman{slowLog: newSlowLog(), queue: true}
	c := &pooledClient{pool: &sessionPool{env: &env{Config: testConfig(l)}}, idle: idleState{dialect: wire.Memcache}}
	if got := c.say("lock a 9 9\r\n"); got != "" || c.session != nil {
		t.Fatalf("it gets %q, and has the session %p", got, c.session)
	}
	l.letter.Answer = lock.Decision{Number: 7, TTL: 9}
	l.grant()
	if got := c.say(""); got != "LOCKED 7 9 0\r\n" {
		t.Errorf("it gets %q", got)
	}
}

// TestWaiterInheritsNothing: the session that answers a waiter has last served another client's noreply.
func TestWaiterInheritsNothing(t *testing.T) {
	l := &postman{slowLog: newSlowLog(), queue: true}
	d := &sessionPool{env: &env{Config: testConfig(l)}}
	waiter, other := &pooledClient{pool: d, idle: idleState{dialect: wire.Memcache}}, &pooledClient{pool: d, idle: idleState{dialect: wire.Memcache}}
	waiter.say("lock a 9 9\r\n")
	other.say("delete k noreply\r\n")
	l.letter.Answer = lock.Decision{Status: lock.Busy}
	l.grant()
	if got := waiter.say(""); got != "BUSY\r\n" {
		t.Errorf("got %q", got)
	}
}

// postman is a slowLog in which requests for a message wait.
type postman struct {
	*slowLog
	letter *store.Coordination // the last of them
	queue  bool                // they wait for others, and not only for the log
}

func (l *postman) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	if req.Op != store.Coordinate {
		return l.slowLog.Execute(req, res, t)
	}
	req.Lock.Waits = l.queue
	l.letter, l.waiting, *res = req.Lock, append(l.waiting, t), store.Result{Room: res.Room}
	return false
}
