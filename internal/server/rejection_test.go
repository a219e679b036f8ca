package server

import (
	"strings"
	"testing"

	"weensydb/internal/testutil/packet"
	"weensydb/internal/wire"
)

func TestRejectionWaitsForValue(t *testing.T) {
	value := strings.Repeat("x", 3<<20)
	for _, test := range []struct{ request, want string }{
		{"set k 0 0 3145728\r\n" + value + "\r\n", wire.ErrTooLarge},
		{"ms k 3145728 q\r\n" + value + "\r\n", wire.ErrTooLarge},
		{"send k 3145728\r\n" + value + "\r\n", wire.ErrTooLarge},
		{"cas k x 0 2 1\r\nxy\r\n", wire.ErrFormat},
		{"ms k 2 Tx\r\nxy\r\n", "CLIENT_ERROR"},
		{packet.Requests(packet.Packet{Op: packet.Set, Extras: packet.Words(0, 0), Key: "k", Value: value}), "Too large"},
		{packet.Requests(packet.Packet{Op: 0x7f, Value: "xy"}), "Unknown command"},
	} {
		last := len(test.request) - 1
		for _, halfClose := range []bool{false, true} {
			s := newTestSession(newSlowLog())
			if out := drive(s, test.request[:last]); out != "" {
				t.Errorf("%.30q: %q before the last byte", test.request, out)
			}
			rest := test.request[last:]
			if halfClose {
				s.EOF()
				rest = ""
			}
			if out := drive(s, rest); !strings.Contains(out, test.want) {
				t.Errorf("%.30q, half-close %t: got %q, want %q", test.request, halfClose, out, test.want)
			}
			s.Close()
		}
	}
}

func TestFailedLogSendsNothingDuringARejectedValue(t *testing.T) {
	s := newTestSession(newSlowLog())
	drive(s, "set a 0 0 1 noreply\r\nx\r\nset k 0 0 99999\r\nvv")
	s.env.aborted.Store(true)
	wantSent(t, s, "", "", "in the middle of the value")
	if s.Step() != WantClose {
		t.Error("the session goes on")
	}
}
