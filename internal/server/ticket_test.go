package server

import (
	"math"
	"sync"
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/config"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// slowLog is an Executor over a real Table whose log becomes stable when the
// test says so, and in which a touch of the key "lock" waits for a condition.
type slowLog struct {
	table *store.Table

	mu       sync.Mutex // guards the rest
	stable   uint64
	lying    bool // a broken log: it says that all is stable
	wakes    []func()
	executed int
	waiting  []*backend.Ticket

	transfers chan *Transfer
}

func newSlowLog() *slowLog {
	return &slowLog{transfers: make(chan *Transfer, 1), table: store.New(store.Options{
		Log: store.NewCounter(0), Arena: store.NewArena(8<<20, 1<<10), MaxItemSize: 1 << 10,
	})}
}

func (l *slowLog) Now() int64 { return 1_000_000 }

func (l *slowLog) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.executed++
	l.table.Execute(req, l.Now(), res)
	if req.Op == store.Touch && string(req.Key) == "lock" {
		l.waiting = append(l.waiting, t)
		return false
	}
	return true
}

func (l *slowLog) Abandon(t *backend.Ticket) { l.grant() }

// grant makes the condition true that requests wait for.
func (l *slowLog) grant() {
	l.mu.Lock()
	waiting := l.waiting
	l.waiting = nil
	l.mu.Unlock()
	for _, t := range waiting {
		t.Complete()
	}
}

func (l *slowLog) Stable() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lying {
		return math.MaxUint64
	}
	return l.stable
}

func (l *slowLog) WhenStable(position uint64, wake func()) {
	l.mu.Lock()
	reached := l.stable >= position
	if !reached {
		l.wakes = append(l.wakes, wake)
	}
	l.mu.Unlock()
	if reached {
		wake()
	}
}

// sync makes the log stable up to position.
func (l *slowLog) sync(position uint64) {
	l.mu.Lock()
	l.stable = position
	wakes := l.wakes
	l.wakes = nil
	l.mu.Unlock()
	for _, wake := range wakes {
		wake()
	}
}

func (l *slowLog) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.executed
}

func (l *slowLog) Scan(int, func([]byte, *store.Item, int)) uint64 { return 0 }
func (l *slowLog) Stats() store.Stats                              { return l.table.Stats() }
func (l *slowLog) Snapshot(t *Transfer)                            { l.transfers <- t }
func (*slowLog) Prepared() ([]store.Holding, uint64)               { return nil, 0 }
func (l *slowLog) SetMemory(int64)                                 {}

func testConfig(e Executor) Config {
	resolved := config.Settings{MaxItemSize: 1 << 10, MaxConns: 100, RequestTimeout: time.Hour, WriteTimeout: time.Hour}.Resolve()
	resolved.Threads = 1
	resolved.Buffers.SetLimit(1 << 20)
	return Config{Resolved: resolved, Backend: executorBackend{e}}
}

// drive gives a session input and lets it work until it wants more, and returns
// what it would send.
func drive(s *Session, in string) string {
	for len(in) > 0 {
		n := copy(s.Room(), in)
		s.Received(n)
		in = in[n:]
		for s.Step() == WantTurn {
		}
	}
	for s.Step() == WantTurn {
	}
	out := string(s.Output())
	s.Sent(len(out))
	return out
}

// wantSent ends the test, with a message that begins with what, unless drive returns want.
func wantSent(t *testing.T, s *Session, in, want, what string) {
	t.Helper()
	if out := drive(s, in); out != want {
		t.Fatalf("%s: got %q, want %q", what, out, want)
	}
}

func newTestSession(e Executor) *Session {
	return newSession(wire.Memcache, &env{Config: testConfig(e)}, func() {})
}

// TestReplyWaitsForTheLog shows the order rules: a reply, a miss and a refusal
// included, goes out when the log is stable up to what it looked at; until then
// the next request executes, and its reply waits behind.
func TestReplyWaitsForTheLog(t *testing.T) {
	l := newSlowLog()
	s := newTestSession(l)
	wantSent(t, s, "get a\r\nset a 0 0 1\r\nx\r\nadd a 0 0 1\r\ny\r\nversion\r\n", "END\r\n", "the miss rests on nothing and may go; what comes after may not")
	if l.count() != 3 {
		t.Fatalf("%d requests executed: one that waits for the log must not hold up the next", l.count())
	}
	wantSent(t, s, "set b 0 0 1\r\nx\r\nget b\r\n", "", "sent before it was stable")
	l.sync(1)
	wantSent(t, s, "", "STORED\r\nNOT_STORED\r\nVERSION "+protocolVersion+"\r\n", "after position 1")
	l.sync(2)
	wantSent(t, s, "", "STORED\r\nVALUE b 0 1\r\nx\r\nEND\r\n", "after position 2")
	// A miss rests on the deletion that caused it.
	wantSent(t, s, "delete a noreply\r\nget a\r\n", "", "a miss was sent that a crash could lose")
	l.sync(3)
	wantSent(t, s, "", "END\r\n", "after position 3")
}

// TestTransactionIsAnsweredAtOnce: what is said before commit comes with its reply, unless
// it has gone already.
func TestTransactionIsAnsweredAtOnce(t *testing.T) {
	l := newSlowLog()
	s := newTestSession(l)
	const begin, set = "begin\r\n", "set a 0 0 1\r\nx\r\n"
	wantSent(t, s, "version\r\n"+begin+set+"commit\r\n", "VERSION "+protocolVersion+"\r\n", "before it is stable")
	l.sync(1)
	wantSent(t, s, "", "OK\r\nQUEUED\r\nSTORED\r\nCOMMITTED #1\r\n", "after position 1")
	wantSent(t, s, begin, "OK\r\n", "begin alone")
	wantSent(t, s, set+"commit\r\n", "", "before it is stable")
	l.sync(2)
	wantSent(t, s, "", "QUEUED\r\nSTORED\r\nCOMMITTED #2\r\n", "after position 2")
}

// TestNoReplyKeepsItsPlace: mn answers when all before it is stable, also what
// asked for no reply.
func TestNoReplyKeepsItsPlace(t *testing.T) {
	l := newSlowLog()
	s := newTestSession(l)
	wantSent(t, s, "set a 0 0 1 noreply\r\nx\r\nmn\r\n", "", "mn overtook a set without a reply")
	l.sync(1)
	wantSent(t, s, "", "MN\r\n", "after position 1")
	for range 10_000 {
		drive(s, "set a 0 0 1 noreply\r\nx\r\n")
	}
	if len(s.out.marks) > 1 || cap(s.out.buf) > smallBuffer {
		t.Fatalf("requests without replies piled up: %d marks, %d bytes", len(s.out.marks), cap(s.out.buf))
	}
}

// TestLyingLogIsCaught is the broken variant of the two tests above: with a log
// that says too early that it is stable, replies do go out too early.
func TestLyingLogIsCaught(t *testing.T) {
	l := newSlowLog()
	l.lying = true
	wantSent(t, newTestSession(l), "set a 0 0 1\r\nx\r\n", "STORED\r\n", "the tests above would not see a reply that is sent too early")
}

// TestConditionHoldsUpTheNext: a request that waits for a condition does not let
// the next one execute, and EOF ends the wait.
func TestConditionHoldsUpTheNext(t *testing.T) {
	for _, eof := range []bool{false, true} {
		l := newSlowLog()
		s := newTestSession(l)
		if out := drive(s, "touch lock 0\r\nget a\r\nget b\r\n"); out != "" || l.count() != 1 || !s.Waiting() {
			t.Fatalf("sent %q, executed %d", out, l.count())
		}
		if eof {
			s.EOF()
		} else {
			l.grant()
		}
		if out := drive(s, ""); out != "NOT_FOUND\r\nEND\r\nEND\r\n" {
			t.Fatalf("eof %v: got %q", eof, out)
		}
	}
}

// TestDriverIsWoken: over a socket, a reply that waits is sent when the log says
// so, although the client sends nothing more and no thread waits for it.
func TestDriverIsWoken(t *testing.T) {
	l := newSlowLog()
	_, replies, c := serveOn(t, l)
	for i := uint64(1); i <= 200; i++ {
		before := l.count()
		c.Write([]byte("set a 0 0 1\r\nx\r\n"))
		l.awaitCount(t, before+1)
		go l.sync(i) // races with the driver going back to read
		if line, err := replies.ReadString('\n'); err != nil || line != "STORED\r\n" {
			t.Fatalf("request %d: %q %v", i, line, err)
		}
	}
	c.Write([]byte("touch lock 0\r\nmn\r\n"))
	l.awaitWaiting(t)
	l.grant()
	for _, want := range []string{"NOT_FOUND\r\n", "MN\r\n"} {
		if line, err := replies.ReadString('\n'); err != nil || line != want {
			t.Fatalf("got %q %v, want %q", line, err, want)
		}
	}
}
