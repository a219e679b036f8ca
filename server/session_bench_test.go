package server

import (
	"log/slog"
	"strings"
	"testing"

	"weensydb/store"
	"weensydb/wire"
)

// tableExecutor is a Table without a log.
type tableExecutor struct {
	Executor
	table *store.Table
}

func (e *tableExecutor) Now() int64     { return 1_000 }
func (e *tableExecutor) Stable() uint64 { return 1<<64 - 1 }
func (e *tableExecutor) Execute(req *store.Request, res *store.Result, _ *Ticket) bool {
	e.table.Execute(req, 1_000, res)
	return true
}

// BenchmarkSession feeds sessions with requests: what a request costs between the bytes
// that come and those that go, without a socket.
func BenchmarkSession(b *testing.B) {
	arena := store.NewArena(1<<30, 1<<20)
	defer arena.Close()
	table := store.New(store.Options{Log: store.NewCounter(1), Arena: arena, MaxItemSize: 1 << 20})
	env := &env{Config: Config{
		Backend: executorBackend{&tableExecutor{table: table}}, Buffers: NewBuffers(64 << 20), Logger: slog.New(slog.DiscardHandler), MaxItemSize: 1 << 20,
	}}
	value := strings.Repeat("x", 100)
	set := func(key string) string { return "set " + key + " 0 0 100\r\n" + value + "\r\n" }
	for _, c := range []struct{ name, request string }{
		{"get", "get one\r\n"},
		{"set", set("one")},
		{"transaction of 2 sets", "begin\r\n" + set("one") + set("two") + "commit\r\n"},
	} {
		b.Run(c.name, func(b *testing.B) {
			s := newSession(wire.Memcache, env, func() {})
			defer s.Close()
			const pipeline = 16
			in := []byte(strings.Repeat(c.request, pipeline))
			b.ReportAllocs()
			for range b.N / pipeline {
				for rest := in; len(rest) > 0; {
					n := copy(s.Room(), rest)
					s.Received(n)
					rest = rest[n:]
					for s.Step() != WantInput {
						s.Sent(len(s.Output()))
					}
					s.Sent(len(s.Output()))
				}
			}
		})
	}
}
