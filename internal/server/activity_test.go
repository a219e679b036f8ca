package server

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// A ticker is an activity that the session knows nothing about. It sends a line for each tick, and ends after two.
type ticker struct {
	basicActivity
	ticks, sent, closed int
}

const tickerCost = 1000

func startTicker(s *Session) *ticker {
	a := new(ticker)
	s.account.set(heldActivity, tickerCost)
	s.start(a)
	return a
}

func (a *ticker) ready(*Session) bool { return a.ticks > a.sent }

func (a *ticker) step(s *Session) {
	s.line("TICK")
	a.sent++
	if a.sent == 2 {
		s.endActivity()
	}
}

func (a *ticker) close(*Session) { a.closed++ }

func TestNewActivityNeedsOnlyItsOwnMethods(t *testing.T) {
	for _, c := range []struct {
		name  string
		event func(s *Session)
		rest  string
	}{
		{"nothing", func(*Session) {}, "TICK\r\nMN\r\n"},
		{"end of input", (*Session).EOF, "TICK\r\nMN\r\n"},
		{"handover", func(s *Session) { s.env.resigned.Store(true) }, "TICK\r\n" + wire.ErrNotLeader + "\r\n"},
		{"failed log", func(s *Session) { s.env.aborted.Store(true) }, wire.ErrOutcome + "\r\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newTestSession(newSlowLog())
			a := startTicker(s)
			if s.atRest() || s.account.total != tickerCost {
				t.Errorf("at rest: %t, holding %d bytes", s.atRest(), s.account.total)
			}
			wantSent(t, s, "mn\r\n", "", "before a tick")
			if !s.Waiting() {
				t.Error("it does not wait for a tick")
			}
			a.ticks++
			wantSent(t, s, "", "TICK\r\n", "after one tick")
			c.event(s)
			a.ticks++
			wantSent(t, s, "", c.rest, "after the event")
			s.Close()
			if a.closed != 1 {
				t.Errorf("it was closed %d times", a.closed)
			}
		})
	}
}

func TestCloseEndsTheActivity(t *testing.T) {
	s := newTestSession(newSlowLog())
	a := startTicker(s)
	s.Close()
	if used := s.env.Buffers.Used(); a.closed != 1 || used != 0 {
		t.Errorf("it was closed %d times, and %d bytes are charged", a.closed, used)
	}
}

func TestFailedLogBeforeTheFirstStepIsAnUnknownOutcome(t *testing.T) {
	s := newTestSession(newSlowLog())
	startTicker(s)
	s.env.aborted.Store(true)
	wantSent(t, s, "", wire.ErrOutcome+"\r\n", "after the failure")
}

func TestFailedLogPutsNoLineIntoABackup(t *testing.T) {
	l := newSlowLog()
	s := newTestSession(l)
	defer s.Close()
	drive(s, "backup\r\n")
	(<-l.transfers).Announce(1, 100)
	wantSent(t, s, "", "BACKUP 1 100\r\n", "the first line")
	s.env.aborted.Store(true)
	wantSent(t, s, "", "", "after the failure")
	if s.Step() != WantClose {
		t.Error("the session goes on")
	}
}

// retainingLog keeps memory for a request that has found no room, as the engine does with a value from the SSD.
type retainingLog struct {
	*slowLog
	held *bool
}

func (l retainingLog) Execute(_ *store.Request, res *store.Result, t *backend.Ticket) bool {
	t.Hold(func() { *l.held = false })
	*l.held = true
	res.Status = store.NoRoom
	return true
}

func TestCloseReleasesWhatAPostponedRequestHolds(t *testing.T) {
	var held bool
	s := newTestSession(retainingLog{newSlowLog(), &held})
	drive(s, "mn\r\nget k\r\n") // the get is postponed behind the unsent reply
	if !s.pending || !held {
		t.Fatalf("pending: %t, held: %t", s.pending, held)
	}
	s.Close()
	if held {
		t.Error("the backend still keeps the memory")
	}
}

// mailLog answers each take with the same message.
type mailLog struct {
	*slowLog
	body string
}

func (l mailLog) Execute(req *store.Request, res *store.Result, _ *backend.Ticket) bool {
	req.Lock.Answer = lock.Decision{Number: 1, Token: 2, Body: []byte(l.body)}
	res.Status = store.OK
	return true
}

func TestLeasedMessageWaitsForRoom(t *testing.T) {
	body := strings.Repeat("m", 3*smallBuffer)
	message := fmt.Sprintf("MESSAGE box %d #1 2\r\n%s\r\n", len(body), body)
	for limit, want := range map[int64]string{1 << 20: message, smallBuffer: wire.ErrNoMemoryGet + "\r\n"} {
		s := newTestSession(mailLog{newSlowLog(), body})
		s.env.Buffers.SetLimit(limit)
		s.env.Buffers.Force(limit / 2) // no optional buffers
		wantSent(t, s, "mn\r\ntake box 1000\r\nmn\r\n", "MN\r\n", "behind an unsent reply")
		s.forget() // as when the input moves
		wantSent(t, s, "", want+"MN\r\n", "after that was sent")
		s.Close()
	}
}

func TestTransactionThatStallsInARejectedValueIsReclaimed(t *testing.T) {
	s := newTestSession(newSlowLog())
	defer s.Close()
	drive(s, "begin\r\n"+strings.Repeat("set k 0 0 1000\r\n"+strings.Repeat("v", 1000)+"\r\n", 3))
	drive(s, "set k 0 0 100000\r\nv")
	if got := s.stall(); got != admission.StallTransaction || !s.Begun() || s.Waiting() {
		t.Errorf("stall %d, begun: %t, waiting: %t", got, s.Begun(), s.Waiting())
	}
}
