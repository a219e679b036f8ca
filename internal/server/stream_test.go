package server

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/storage/store"
)

// TestStream: whatever part of a reply the socket takes, the rest is sent later, although the
// value was never copied and has changed since.
func TestStream(t *testing.T) {
	l := newSlowLog()
	arena := store.NewArena(8<<20, 1<<20)
	defer arena.Close()
	l.table = store.New(store.Options{Log: store.NewCounter(0), Arena: arena, MaxItemSize: 1 << 20})
	s, writer := newTestSession(l), newTestSession(l)
	for _, s := range []*Session{s, writer} {
		s.parser.MaxItemSize, s.rules.MaxItemSize = 1<<20, 1<<20
	}
	l.lying = true
	buffers := s.env.Buffers
	arena.ChargeRetained(buffers.Retain)
	value := strings.Repeat("0123456789", 4000)
	set := fmt.Sprintf("set k 0 0 %d noreply\r\n%%s\r\n", len(value))
	head := fmt.Sprintf("VALUE k 0 %d\r\n", len(value))
	want := head + value + "\r\nEND\r\n"
	for _, n := range []int{0, 1, len(head), len(head) + 1, len(head) + 8000, len(head) + 8192, 20_000, len(head) + len(value), len(want) - 1, len(want)} {
		drive(writer, fmt.Sprintf(set, value))
		s.Received(copy(s.Room(), "get k\r\n"))
		if w := s.Step(); w != WantFlush || s.account.total != 0 || s.out.sendable() != len(want) {
			t.Fatalf("wants %v, holds %d bytes, has %d bytes of output", w, s.account.total, s.out.sendable())
		}
		s.Sent(n)
		drive(writer, fmt.Sprintf(set, strings.Repeat("x", len(value))))
		if unsent := n < len(head)+len(value); (buffers.Retained() > 0) != unsent || s.res.Pinned.Ref().Retained() != unsent {
			t.Errorf("after %d bytes, %d are retained", n, buffers.Retained())
		}
		rest := ""
		for out := s.Output(); len(out) > 0; out = s.Output() {
			rest += string(out)
			s.Sent(len(out))
		}
		if rest != want[n:] {
			t.Errorf("when %d bytes are sent, %d are left, want %d; or others", n, len(rest), len(want)-n)
		}
	}
	drive(s, "get k\r\n")
	drive(writer, "delete k\r\n")
	if s.Close(); buffers.Used() != 0 {
		t.Errorf("%d bytes are charged after Close", buffers.Used())
	}
}
