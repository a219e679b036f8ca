package server_test

import (
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
)

// The limits on a connection: each closes the one that breaks it, and no other.

// shortly is a limit that a test runs into. Nothing is asserted about how
// exactly it is kept.
const shortly = 200 * time.Millisecond

// beyondPauses is a limit that some clients of a test must stay within, even if the machine pauses.
const beyondPauses = 1500 * time.Millisecond

// expectConnections waits until the server has n connections, that of c among them.
func expectConnections(t testing.TB, c *conn, n int) {
	t.Helper()
	awaitStat(t, c, "curr_connections", func(now int) bool { return now == n })
}

func TestRequestTimeout(t *testing.T) {
	t.Parallel()
	db := openWith(t, func(c *weensydb.Config) { c.RequestTimeout = beyondPauses }) // also for a TLS handshake
	bystander := dial(t, db.MemcacheAddr())
	bystander.ask(t, "mn\r\n", "MN\r\n")
	tests := []struct{ name, addr, begun, reply string }{
		{"half a line", db.MemcacheAddr(), "get k", ""},
		{"half a body", db.MemcacheAddr(), "set k 0 0 10\r\nabc", ""},
		{"a body but for its line end", db.MemcacheAddr(), "set k 0 0 3\r\nabc", ""},
		{"half a body that is swallowed", db.MemcacheAddr(), "set k 0 0 9999999\r\nabc", ""},
		{"half a meta body", db.MemcacheAddr(), "ms k 10\r\nabc", ""},
		{"after a whole request", db.MemcacheAddr(), "mn\r\nget k", "MN\r\n"},
		{"half a line", db.WeensyAddr(), "get k", ""},
		{"half a body", db.WeensyAddr(), "set k 10\r\nabc", ""},
		{"half a second body", db.WeensyAddr(), "cas k 3 3\r\nabcd", ""},
	}
	culprits := make([]*conn, len(tests))
	for i, test := range tests { // all at once, so that they break the limit together
		culprits[i] = dial(t, test.addr)
		culprits[i].send(t, test.begun)
	}
	for i, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			culprits[i].expect(t, test.reply)
			culprits[i].expectEOF(t)
		})
	}
	t.Run("bytes that trickle in do not prolong it", func(t *testing.T) {
		c := dial(t, db.MemcacheAddr())
		c.send(t, "set k 0 0 1000000\r\n")
		testutil.Retry(t, func() error {
			if _, err := c.Write([]byte("x")); err == nil {
				return fmt.Errorf("it still takes bytes")
			}
			return nil
		})
	})
	// It has been idle for longer than a request may take, which is no offence.
	bystander.ask(t, "get k\r\n", "END\r\n")
}

func TestIdleTimeout(t *testing.T) {
	t.Parallel()
	db := openWith(t, func(c *weensydb.Config) { c.IdleTimeout = beyondPauses })
	stop, busy := make(chan struct{}), sync.WaitGroup{}
	c := dial(t, db.MemcacheAddr()) // older than the idle ones
	busy.Go(func() {
		for {
			_, _ = c.Write([]byte("mn\r\n"))
			line, err := readLine(c.in)
			if line != "MN" {
				t.Errorf("a client that is not idle: %q (%v)", line, err)
				return
			}
			select {
			case <-stop:
				return
			case <-time.After(10 * time.Millisecond):
			}
		}
	})
	var idle []*conn
	for _, addr := range []string{db.WeensyAddr(), db.MemcacheAddr()} {
		c := dial(t, addr)
		c.ask(t, "get k\r\n", "END\r\n")
		idle = append(idle, c, dial(t, addr))
	}
	for _, c := range idle {
		c.expectEOF(t)
	}
	close(stop)
	busy.Wait()
	c.ask(t, "mn\r\n", "MN\r\n")
}

func TestWriteTimeout(t *testing.T) {
	t.Parallel()
	db := openWith(t, func(c *weensydb.Config) { c.WriteTimeout = beyondPauses })
	reader, reply := dial(t, db.MemcacheAddr()), valueOf("big", bigSize)
	reader.ask(t, setOf("big", bigSize)+"get big\r\n", "STORED\r\n"+reply)
	for _, addr := range []string{db.WeensyAddr(), db.MemcacheAddr()} {
		dial(t, addr).send(t, strings.Repeat("get big\r\n", 100))
	}
	testutil.Retry(t, func() error {
		reader.ask(t, "get big\r\nget big\r\n", reply+reply)
		if n := statOf(t, reader, "idle_kicks"); n != 2 {
			return fmt.Errorf("%d connections were closed, want 2", n)
		}
		return nil
	})
	expectConnections(t, reader, 1)
}

func TestMaxConns(t *testing.T) {
	const limit, more = 40, 200
	db := openWith(t, func(c *weensydb.Config) { c.MaxConns = limit })
	at := addresses{db.WeensyAddr(), db.MemcacheAddr()}
	var conns []*conn
	for i := range limit {
		addr, _ := at.of(i)
		c := dial(t, addr)
		c.ask(t, "get k\r\n", "END\r\n")
		conns = append(conns, c)
	}
	for i := range more {
		addr, _ := at.of(i)
		c := dial(t, addr)
		c.expect(t, tooManyConns)
		c.expectEOF(t)
	}
	for _, c := range conns {
		c.ask(t, "get k\r\n", "END\r\n")
	}
	conns[0].Close()
	admitted(t, db).ask(t, "get k\r\n", "END\r\n")
}

func TestAllow(t *testing.T) {
	for _, test := range []struct {
		allow   string
		allowed bool
	}{
		{"127.0.0.0/8", true},
		{"10.0.0.0/8", false},
		{"::/0", false},
	} {
		t.Run(test.allow, func(t *testing.T) {
			db := openWith(t, func(c *weensydb.Config) { c.Allow = []netip.Prefix{netip.MustParsePrefix(test.allow)} })
			for _, addr := range []string{db.WeensyAddr(), db.MemcacheAddr()} {
				c := dial(t, addr)
				if test.allowed {
					c.ask(t, "get k\r\n", "END\r\n")
					continue
				}
				_, _ = c.Write([]byte("get k\r\n"))
				c.expectEOF(t)
			}
		})
	}
}
