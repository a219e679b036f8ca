package admission

import (
	"log/slog"
	"net"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// A failingListener fails once for each entry of admits, and is then closed.
type failingListener struct {
	net.Listener
	gate   *Gate
	admits []uint64 // connections that an event loop accepts before the failure
	failed time.Time
	pauses []time.Duration // between a failure and the next call
}

func (l *failingListener) Accept() (net.Conn, error) {
	if !l.failed.IsZero() {
		l.pauses = append(l.pauses, time.Since(l.failed))
	}
	if len(l.admits) == 0 {
		return nil, net.ErrClosed
	}
	l.gate.Accepted.Add(l.admits[0])
	l.admits, l.failed = l.admits[1:], time.Now()
	return nil, syscall.EMFILE
}

func TestAcceptPauseRestartsAfterAnyConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		l := &failingListener{gate: new(Gate), admits: []uint64{1, 0, 0, 1, 0}}
		Accept(l, func() *Gate { return l.gate }, nil, slog.New(slog.DiscardHandler), nil)
		if want := []time.Duration{5 * ms, 10 * ms, 20 * ms, 5 * ms, 10 * ms}; !slices.Equal(l.pauses, want) {
			t.Errorf("pauses %v, want %v", l.pauses, want)
		}
	})
}
