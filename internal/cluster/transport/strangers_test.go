package transport

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/backend/admission"
)

func TestHandshakesBorrowDescriptors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const free = 2
		gate := admission.NewGate(admission.Limits{MaxConns: free, Descriptors: free}, nil)
		s := strangers{gate: gate}
		var conns []net.Conn
		start := time.Now()
		for range ReservedHandshakes + free + 1 {
			c, _ := net.Pipe()
			conns = append(conns, c)
			s.add(c)
		}
		if len(s.all) != ReservedHandshakes+free || time.Since(start) < strangerGrace {
			t.Errorf("%d handshakes are in progress after %v, want the last to replace the first", len(s.all), time.Since(start))
		}
		for _, c := range conns {
			s.remove(c)
		}
		if got := gate.MaxConns(); got != free {
			t.Errorf("%d descriptors are free after the handshakes, want %d", got, free)
		}
	})
}
