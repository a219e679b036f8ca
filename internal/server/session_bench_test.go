package server

import (
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/backend/config"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// tableExecutor is a Table without a log.
type tableExecutor struct {
	Executor
	table *store.Table
}

func (e *tableExecutor) Now() int64     { return 1_000 }
func (e *tableExecutor) Stable() uint64 { return 1<<64 - 1 }
func (e *tableExecutor) Execute(req *store.Request, res *store.Result, _ *backend.Ticket) bool {
	e.table.Execute(req, 1_000, res)
	return true
}

// tableEnv is the environment of sessions on a Table without a log.
func tableEnv(t testing.TB, memory, buffers int64, maxItemSize int) *env {
	arena := store.NewArena(memory, 1<<20)
	t.Cleanup(arena.Close)
	table := store.New(store.Options{Log: store.NewCounter(1), Arena: arena, MaxItemSize: maxItemSize})
	resolved := config.Settings{MaxItemSize: int64(maxItemSize)}.Resolve()
	resolved.Buffers.SetLimit(buffers)
	return &env{Config: Config{Resolved: resolved, Backend: executorBackend{&tableExecutor{table: table}}}}
}

// benchPipelines gives a session the request b.N times, in pipelines of 16.
func benchPipelines(b *testing.B, e *env, request string) {
	s := newSession(wire.Memcache, e, func() {})
	defer s.Close()
	const pipeline = 16
	in := []byte(strings.Repeat(request, pipeline))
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
}

// BenchmarkSession feeds sessions with requests: what a request costs between the bytes
// that come and those that go, without a socket.
func BenchmarkSession(b *testing.B) {
	env := tableEnv(b, 1<<30, 64<<20, 1<<20)
	value := strings.Repeat("x", 100)
	set := func(key string) string { return "set " + key + " 0 0 100\r\n" + value + "\r\n" }
	for _, c := range []struct{ name, request string }{
		{"get", "get one\r\n"},
		{"set", set("one")},
		{"transaction of 2 sets", "begin\r\n" + set("one") + set("two") + "commit\r\n"},
	} {
		b.Run(c.name, func(b *testing.B) { benchPipelines(b, env, c.request) })
	}
}
