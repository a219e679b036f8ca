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

// A failingListener fails after each of its delays, and is then closed.
type failingListener struct {
	net.Listener
	delays []time.Duration
	failed time.Time
	pauses []time.Duration // between a failure and the next call
}

func (l *failingListener) Accept() (net.Conn, error) {
	if !l.failed.IsZero() {
		l.pauses = append(l.pauses, time.Since(l.failed))
	}
	if len(l.delays) == 0 {
		return nil, net.ErrClosed
	}
	time.Sleep(l.delays[0])
	l.delays, l.failed = l.delays[1:], time.Now()
	return nil, syscall.EMFILE
}

func TestAcceptPauseRestartsAfterQuietTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		l, gate := &failingListener{delays: []time.Duration{0, 0, 0, time.Minute, 0}}, new(Gate)
		Accept(l, func() *Gate { return gate }, nil, slog.New(slog.DiscardHandler), nil)
		if want := []time.Duration{5 * ms, 10 * ms, 20 * ms, 5 * ms, 10 * ms}; !slices.Equal(l.pauses, want) {
			t.Errorf("pauses %v, want %v", l.pauses, want)
		}
	})
}
