package server_test

import (
	"fmt"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/wire"
)

// manyKeys returns n keys of 40 bytes with a prefix, each after a space.
func manyKeys(prefix string, n int) string {
	var keys []byte
	for i := range n {
		keys = fmt.Appendf(keys, " %s%038d", prefix, i)
	}
	return string(keys)
}

// TestLongGet sends lines of more than wire.MaxGetLine, one of them larger than the buffer budget.
func TestLongGet(t *testing.T) {
	db := openWithUsers(t, func(c *weensydb.Config) { c.Memory = 16 << 20 })
	c := db.as(t, "a")
	c.ask(t, "nowait\r\nset a:k 0 0 1\r\nv\r\n", "OK\r\nSTORED\r\n")
	const hit, hitCAS = "VALUE a:k 0 1\r\nv\r\n", "VALUE a:k 0 1 1\r\nv\r\n"
	keys := manyKeys("a:", 27_000)
	for _, test := range []struct{ name, request, want string }{
		{"beyond the budget", "get a:k" + strings.Repeat(keys+" a:k", 5) + "\r\n", strings.Repeat(hit, 6) + "END"},
		{"gets", "gets a:k" + keys + "  a:k \n", hitCAS + hitCAS + "END"},
		{"gat", "gat  100 a:k" + keys + " a:k\r\n", hit + hit + "END"},
		{"gats", "gats 0" + keys + " a:k\r\nmg a:k t\r\n", hitCAS + "END\r\nHD t-1"},
		{"bad exptime", "gat x a:k" + keys + "\r\n", wire.ErrExptime},
		{"long key", "get a:k" + keys + " a:" + strings.Repeat("x", 100_000) + " a:k\r\n", wire.ErrFormat},
		{"denied key", "get a:k" + keys + " b:k a:k\r\n", wire.ErrDenied},
		{"no key", "get " + strings.Repeat(" ", len(keys)) + "\r\n", wire.ErrFormat},
		{"in a transaction", "begin\r\nget" + keys + "\r\ncommit\r\n", "OK\r\n" + wire.ErrManyRequests + "\r\nABORTED 1 " + wire.ErrManyRequests},
	} {
		t.Log(test.name)
		c.ask(t, test.request+"mn\r\n", test.want+"\r\nMN\r\n")
	}
}
