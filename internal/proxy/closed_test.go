package proxy

import (
	"log/slog"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

func TestRefusedClientsAreCountedAndLogged(t *testing.T) {
	f, lines := startFake(t), make(chan string, 100)
	r := startWith(t, Config{Memory: 8 << 20, MaxConns: 1}, Target{Servers: f.addr}, func(p *Proxy) {
		p.logger = slog.New(slog.NewTextHandler(writerFunc(func(b []byte) (int, error) {
			lines <- string(b)
			return len(b), nil
		}), &slog.HandlerOptions{Level: slog.LevelWarn}))
	})
	wantLogged := func(text string, count func() uint64) {
		t.Helper()
		if line := testutil.Receive(t, text, lines); !strings.Contains(line, text) || count() != 1 {
			t.Errorf("the log has %q and the count is %d, want %q and 1", line, count(), text)
		}
	}
	client := r.send("get k\r\n")
	get := f.next("get k")
	wantClosed(t, r.dial(), wire.ErrManyConns+"\r\n")
	wantLogged("raise --max-conns", func() uint64 { return r.proxy.Usage().Rejected })
	get.answer(wire.ErrDenied + "\r\n")
	wantClosed(t, client, "")
	wantLogged("for a miss", r.counters.Failed.Load)
}
