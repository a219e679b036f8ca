package route

import (
	"bytes"
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

func windowOf(op store.Op) (*backend.Window, *backend.Ticket) {
	w := new(backend.Window)
	w.Add(&store.Request{Op: op, Key: []byte("k")})
	return w, backend.NewTicket(func() {})
}

// sendGet returns a new Sender's channel, and a get that is in flight on it.
func sendGet() (*Line, *backend.Window) {
	zero := func() uint64 { return 0 }
	now := func() time.Duration { return 0 }
	s := NewSender(SenderConfig{Now: now, Wake: func() {}, Commit: zero, Term: zero}, time.Second)
	line := s.Open(nullLink{}, Welcome{})
	w, ticket := windowOf(store.Get)
	s.Send(w, ticket, false)
	return line, w
}

func TestWelcomeLetsTheLastReleaseChain(t *testing.T) {
	// The number, the ID, the lease, the refusal, the commit index, the two flags and the clock.
	want := []byte{byte(welcomeKind), 0, 1, 2, 0, 0, 7, 0b11, 0}
	if got := (&Welcome{ID: ID{1, 2}, Commit: 7}).message(); !bytes.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestNoChainToANearLeader(t *testing.T) {
	line, _ := sendGet()
	line.Receive(appendMessage(nil, answerKind, 1))
	for now, want := range map[time.Duration]bool{nearPeriod - 1: false, nearPeriod: true} {
		line.sender.config.Now = func() time.Duration { return now }
		w, ticket := windowOf(store.Get)
		line.sender.Send(w, ticket, false)
		if got := w.Flight != nil; got != want {
			t.Errorf("chaining %v after a quick answer: %v", now, got)
		}
	}
}

func TestOnlyTheFirstWindowOfAChainIsRepeated(t *testing.T) {
	line, first := sendGet()
	if first.Flight.Chain(windowOf(store.Set)) {
		t.Fatal("a write is chained to a read, which may be repeated after it")
	}
	second, ticket := windowOf(store.Get)
	if !first.Flight.Chain(second, ticket) {
		t.Fatal("a read is not chained")
	}
	line.Lose()
	link := new(windowCounter)
	line = line.sender.Open(link, Welcome{})
	if _, failure := second.Answer(); failure != backend.Skipped || link.windows != 1 {
		t.Errorf("%d windows are repeated, and the second has status %v", link.windows, failure)
	}
	if first.Flight.Chain(windowOf(store.Get)) || second.Flight.Chain(windowOf(store.Get)) {
		t.Error("a broken chain has grown")
	}
	line.Receive(appendMessage(nil, answerKind, 1))
	if !first.Resent {
		t.Error("the session is not told of the repetition")
	}
}
