package server

import (
	"strings"
	"testing"

	"weensydb/internal/storage/store"
	"weensydb/internal/testutil/packet"
)

// BenchmarkTextAndBinary measures the same requests in both protocols, through a Session without
// a socket or a log, in pipelines of 16.
func BenchmarkTextAndBinary(b *testing.B) {
	env := tableEnv(b, 1<<30, 64<<20, 1<<20)
	const key, missing, counter = "key:123456", "key:none", "key:count"
	value := strings.Repeat("x", 100)
	env.Backend.Execute(&store.Request{Op: store.Set, Key: []byte(key), Value: []byte(value)}, new(store.Result), nil)
	env.Backend.Execute(&store.Request{Op: store.Set, Key: []byte(counter), Value: []byte("0")}, new(store.Result), nil)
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
			b.Run(c.name+"/"+[]string{"text", "binary"}[i], func(b *testing.B) { benchPipelines(b, env, request) })
		}
	}
}
