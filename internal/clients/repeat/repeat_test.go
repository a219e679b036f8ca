package repeat

import (
	"testing"

	"weensydb/internal/wire"
)

func TestOfRequest(t *testing.T) {
	for class, requests := range map[Class][]string{
		Read:       {"get k", "gets k", "me k", "stats", "keys all", "list *", "begin", "abort", "peek box 0", "backup stream", "nonsense"},
		Idempotent: {"commit name", "abort name"},
		Claim:      {"mg k v"},
		Recognized: {"commit_once id", "prepare name", "lock a 1 0 id", "send box 1 id\r\nx", "reserve box 1 0 id retry", "ack box 1 2"},
		Write: {
			"set k 0 0 1\r\nx", "delete k", "incr k 1", "gat 1 k", "mg k T1", "mg k N1", "mg k R1", "commit", "flush_all",
			"lock a 1 0", "send box 1\r\nx", "reserve box 1 0 id", "recv box 0", "take box 1 0", "delete_prefix a",
		},
	} {
		for _, request := range requests {
			parser := wire.Parser{Dialect: wire.Memcache, MaxItemSize: 100}
			var r wire.Request
			if _, ok := parser.Next([]byte(request+"\r\n"), &r); !ok || OfRequest(&r) != class {
				t.Errorf("%q has class %d, want %d", request, OfRequest(&r), class)
			}
		}
	}
}
