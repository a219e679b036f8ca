package server

import (
	"strings"
	"testing"
)

func TestTransactionMayExceedALoweredBudget(t *testing.T) {
	script := "begin\r\n" + strings.Repeat("set k 0 0 1000\r\n"+strings.Repeat("v", 1000)+"\r\n", 200) + "abort\r\n"
	for maxRequest, wantRefusal := range map[int64]bool{0: true, 1 << 20: false} {
		s := newTestSession(newSlowLog())
		s.env.Buffers.SetLimit(200 << 10)
		s.env.Buffers.SetMaxRequest(maxRequest)
		out := ""
		for in := script; len(in) > 0; {
			n := copy(s.Room(), in)
			s.Received(n)
			in = in[n:]
			s.Step()
			out += string(s.Output())
			s.Sent(len(s.Output()))
		}
		if strings.Contains(out, "out of memory") != wantRefusal {
			t.Errorf("with a maximum of %d bytes, the replies end with %q", maxRequest, out[len(out)-80:])
		}
		s.Close()
	}
}
