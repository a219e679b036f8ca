package server

import (
	"strings"
	"testing"
)

// TestLongGetMemory: a line of any length stays within the budget, and gives all of it back.
func TestLongGetMemory(t *testing.T) {
	s := newTestSession(newSlowLog())
	b := s.env.Buffers.budget()
	b.SetLimit(4 << 20)
	keys := strings.Repeat(" "+strings.Repeat("k", 249), 1000)
	out := drive(s, "get")
	for range 50 {
		if out += drive(s, keys); b.Used() > b.Limit() {
			t.Fatalf("%d bytes are in use", b.Used())
		}
	}
	if s.Close(); out != "" || b.Used() != 0 {
		t.Errorf("the reply to misses is %.100q, and %d bytes are never given back", out, b.Used())
	}
}
