package route

import (
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

// A windowCounter is a Link that only counts windows.
type windowCounter struct {
	Link
	windows int
}

func (c *windowCounter) Send(head, _ []byte) {
	if k, _, _ := parseMessage(head); k == windowKind {
		c.windows++
	}
}

// A client that has half-closed still wants its reply. One that has gone must not keep memory.
func TestRefusedWindowIsRepeatedUntilItsResultIsDiscarded(t *testing.T) {
	zero := func() uint64 { return 0 }
	s := NewSender(SenderConfig{Now: func() time.Duration { return 0 }, Wake: func() {}, Commit: zero, Term: zero}, time.Second)
	link, w, ticket := new(windowCounter), new(backend.Window), backend.NewTicket(func() {})
	line := s.Open(link, Welcome{})
	w.Add(&store.Request{Op: store.Set, Key: []byte("k")})
	s.Send(w, ticket, false)
	ticket.Cancel()
	line.Receive(appendMessage(nil, refusalKind, 1))
	if s.Advance(); link.windows != 2 || ticket.Done() {
		t.Fatalf("an abandoned window was sent %d times", link.windows)
	}
	ticket.Discard()
	line.Receive(appendMessage(nil, refusalKind, 2))
	if s.Advance(); link.windows != 2 || !ticket.Done() {
		t.Fatalf("a discarded window was sent %d times", link.windows)
	}
}
