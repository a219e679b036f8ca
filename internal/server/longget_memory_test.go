package server

import (
	"strings"
	"testing"

	"weensydb/internal/wire"
)

// TestLongGetMemory: a line of any length stays within the budget, and gives all of it back.
func TestLongGetMemory(t *testing.T) {
	s := newTestSession(newSlowLog())
	b := s.env.Buffers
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

// TestLongGetInterrupted: an unfinished line keeps neither memory nor a leader that hands over.
func TestLongGetInterrupted(t *testing.T) {
	line := "get" + strings.Repeat(" "+strings.Repeat("k", 249), 6000)
	s := newTestSession(newSlowLog())
	defer s.Close()
	s.env.Buffers.SetLimit(4 << 20)
	s.idle.impatient = true // or the error would close the connection
	drive(s, line)
	s.report(true)
	if err := s.release(); err != nil || s.account.total > maxInput {
		t.Errorf("after reclaiming: %v, and it holds %d bytes", err, s.account.total)
	}
	if out := drive(s, " k\r\nmn\r\n"); out != wire.ErrNoMemoryGet+"\r\nMN\r\n" {
		t.Errorf("after reclaiming: %q", out)
	}
	s.idle.impatient = false
	drive(s, line)
	s.env.resigned.Store(true)
	if out := drive(s, ""); out != "" || !s.ending {
		t.Errorf("after resigning: %q", out)
	}
}
