package server_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// The limits on a connection: each closes the one that breaks it, and no other.

// shortly is a limit that a test runs into. Nothing is asserted about how
// exactly it is kept.
const shortly = 200 * time.Millisecond

// beyondPauses is a limit that some clients of a test should stay within. If the machine delays one for longer,
// the test verifies that this much time has passed, and connects again.
const beyondPauses = 1500 * time.Millisecond

// dialInTime returns a connection that has completed a request, to a server with a limit of beyondPauses.
func dialInTime(t *testing.T, addr string) (c *conn) {
	t.Helper()
	dbtest.InTime(t, beyondPauses, func() error {
		c = dial(t, addr)
		return c.try("get k\r\n", "END\r\n")
	})
	return c
}

// expectConnections waits until the server has n connections, that of c among them.
func expectConnections(t testing.TB, c *conn, n int) {
	t.Helper()
	awaitStat(t, c, "curr_connections", func(now int) bool { return now == n })
}

func TestRequestTimeout(t *testing.T) {
	t.Parallel()
	db := openWith(t, func(c *weensydb.Config) { c.RequestTimeout = beyondPauses }) // also for a TLS handshake
	bystander := dialInTime(t, db.MemcacheAddr())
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
		culprits[i] = dialInTime(t, test.addr)
		culprits[i].send(t, test.begun)
	}
	for i, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			culprits[i].expect(t, test.reply)
			culprits[i].expectEOF(t)
		})
	}
	t.Run("bytes that trickle in do not prolong it", func(t *testing.T) {
		c := dialInTime(t, db.MemcacheAddr())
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
	lastActive := time.Now()
	busy := dialInTime(t, db.MemcacheAddr()) // older than the idle ones
	stayBusy := func() {
		began := time.Now()
		if err := busy.try("mn\r\n", "MN\r\n"); err != nil {
			if idle := time.Since(lastActive); idle < beyondPauses {
				t.Fatalf("a client that was idle for only %v: %v", idle, err)
			}
			busy = dialInTime(t, db.MemcacheAddr())
		}
		lastActive = began
	}
	var idle []*conn
	for _, addr := range []string{db.WeensyAddr(), db.MemcacheAddr()} {
		idle = append(idle, dialInTime(t, addr), dial(t, addr))
	}
	for _, c := range idle {
		ended := make(chan error, 1)
		go func() {
			_, err := c.in.ReadByte()
			ended <- err
		}()
		testutil.Eventually(t, "the end of an idle connection", func() bool {
			stayBusy()
			return len(ended) > 0
		})
		if err := <-ended; err == nil || isTimeout(err) {
			t.Fatalf("got a byte or a timeout (%v), want the connection closed", err)
		}
	}
	stayBusy()
}

func TestWriteTimeout(t *testing.T) {
	t.Parallel()
	db := openWith(t, func(c *weensydb.Config) { c.WriteTimeout = beyondPauses })
	control, reader := dial(t, db.MemcacheAddr()), dial(t, db.MemcacheAddr())
	control.ask(t, setOf("big", bigSize), "STORED\r\n")
	for _, addr := range []string{db.WeensyAddr(), db.MemcacheAddr()} {
		dial(t, addr).send(t, strings.Repeat("get big\r\n", 100))
	}
	replies, closed := strings.Repeat(valueOf("big", bigSize), 2), 2
	testutil.Retry(t, func() error {
		dbtest.InTime(t, beyondPauses, func() error {
			err := reader.try("get big\r\nget big\r\n", replies)
			if err != nil {
				reader = dial(t, db.MemcacheAddr())
				closed++
			}
			return err
		})
		if n := statOf(t, control, "idle_kicks"); n != closed {
			time.Sleep(beyondPauses / 20) // saves CPU time
			return fmt.Errorf("%d connections were closed, want %d", n, closed)
		}
		return nil
	})
	expectConnections(t, control, 2)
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
