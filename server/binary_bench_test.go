package server

import (
	"log/slog"
	"strings"
	"testing"

	"weensydb/internal/testutil/packet"
	"weensydb/store"
	"weensydb/wire"
)

// BenchmarkTextAndBinary measures the same requests in both protocols, through a Session without
// a socket or a log, in pipelines of 16.
func BenchmarkTextAndBinary(b *testing.B) {
	arena := store.NewArena(1<<30, 1<<20)
	defer arena.Close()
	table := store.New(store.Options{Log: store.NewCounter(1), Arena: arena, MaxItemSize: 1 << 20})
	env := &env{Config: Config{
		Backend: executorBackend{&tableExecutor{table: table}}, Buffers: NewBuffers(64 << 20), Logger: slog.New(slog.DiscardHandler), MaxItemSize: 1 << 20,
	}}
	const key, missing, counter, pipeline = "key:123456", "key:none", "key:count", 16
	value := strings.Repeat("x", 100)
	table.Execute(&store.Request{Op: store.Set, Key: []byte(key), Value: []byte(value)}, 0, new(store.Result))
	table.Execute(&store.Request{Op: store.Set, Key: []byte(counter), Value: []byte("0")}, 0, new(store.Result))
	for _, c := range []struct {
		name, text string
		binary     pk
	}{
		{"get", "get " + key + "\r\n", pk{Op: packet.Get, Key: key}},
		{"miss", "get " + missing + "\r\n", pk{Op: packet.Get, Key: missing}},
		{"set", "set " + key + " 0 0 100\r\n" + value + "\r\n", binarySet(packet.Set, 0, key, value)},
		{"incr", "incr " + counter + " 1\r\n", pk{Op: packet.Incr, Extras: packet.Counter(1, 0, 0), Key: counter}},
	} {
		for i, request := range []string{c.text, packet.Requests(c.binary)} {
			b.Run(c.name+"/"+[]string{"text", "binary"}[i], func(b *testing.B) {
				s := newSession(wire.Memcache, env, func() {})
				defer s.Close()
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
			})
		}
	}
}
