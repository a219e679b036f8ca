package server_test

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"weensydb"
)

// waiters are requests of each kind that wait for the key @, on which a prepared transaction
// changes 3 to 7; with the reply if it is committed, and if it is aborted.
var waiters = []struct{ listener, request, committed, aborted string }{
	{"memcache", "get @", "VALUE @ 0 1|7|END", "VALUE @ 0 1|3|END"},
	{"memcache", "get free @ free", "VALUE free 0 1|f|VALUE @ 0 1|7|VALUE free 0 1|f|END", "VALUE free 0 1|f|VALUE @ 0 1|3|VALUE free 0 1|f|END"},
	{"memcache", "gat 100 @", "VALUE @ 0 1|7|END", "VALUE @ 0 1|3|END"},
	{"memcache", "set @ 0 0 1|5", "STORED", "STORED"},
	{"memcache", "set @ 0 0 1 noreply|5|get @", "VALUE @ 0 1|5|END", "VALUE @ 0 1|5|END"},
	{"memcache", "add @ 0 0 1|5", "NOT_STORED", "NOT_STORED"},
	{"memcache", "append @ 0 0 1|5|get @", "STORED|VALUE @ 0 2|75|END", "STORED|VALUE @ 0 2|35|END"},
	{"memcache", "incr @ 1", "8", "4"},
	{"memcache", "touch @ 100", "TOUCHED", "TOUCHED"},
	{"memcache", "delete @", "DELETED", "DELETED"},
	{"memcache", "exch @ @", "EXCHANGED", "EXCHANGED"},
	{"memcache", "mg @ v", "VA 1|7", "VA 1|3"},
	{"memcache", "mg @ v q|mn", "VA 1|7|MN", "VA 1|3|MN"},
	{"memcache", "ms @ 1 MA|5", "HD", "HD"},
	{"memcache", "md @", "HD", "HD"},
	{"memcache", "ma @ v", "VA 1|8", "VA 1|4"},
	{"memcache", "begin|get free|incr @ 1|commit", "OK|QUEUED|QUEUED|VALUE free 0 1|f|END|8|COMMITTED #", "OK|QUEUED|QUEUED|VALUE free 0 1|f|END|4|COMMITTED #"},
	{"memcache", "begin|incr @ 1|prepare after-@", "OK|QUEUED|8|PREPARED #", "OK|QUEUED|4|PREPARED #"},
	{"weensy", "get @", "VALUE @ 1 #", "VALUE @ 1 #"},
	{"weensy", "cas @ 1 1|75", "STORED #", "EXISTS"},
	{"weensy", "delete @", "DELETED #", "DELETED #"},
}

// withHeld opens a database in which the transaction t holds a key for each of waiters, and sends
// their requests, which wait.
func withHeld(t *testing.T, adjust func(*weensydb.Config)) (db *weensydb.DB, clients []*conn) {
	db = openWith(t, adjust)
	setup := dial(t, db.MemcacheAddr())
	setup.ask(t, "set free 0 0 1\r\nf\r\n", "STORED\r\n")
	prepare := "begin\r\n"
	for i := range waiters {
		setup.ask(t, fmt.Sprintf("set k%d 0 0 1\r\n3\r\n", i), "STORED\r\n")
		prepare += fmt.Sprintf("set k%d 0 0 1\r\n7\r\n", i)
	}
	setup.send(t, prepare+"prepare t\r\n")
	for line := ""; !strings.HasPrefix(line, "PREPARED #"); {
		var err error
		if line, err = readLine(setup.in); err != nil || strings.Contains(line, "ERROR") {
			t.Fatal(line, err)
		}
	}
	for i, w := range waiters {
		addr, hello := db.MemcacheAddr(), "VERSION "+"1.6.45-weensydb-"+weensydb.Version
		if w.listener == "weensy" {
			addr, hello = db.WeensyAddr(), "ERROR"
		}
		c := dial(t, addr)
		// What comes in one piece is executed before the first reply goes out.
		c.send(t, "version\r\n"+wireText(w.request, i))
		c.expect(t, hello+"\r\n")
		clients = append(clients, c)
	}
	return db, clients
}

// wireText is a text of waiters as it is sent.
func wireText(text string, i int) string {
	return strings.NewReplacer("@", fmt.Sprint("k", i), "|", "\r\n").Replace(text) + "\r\n"
}

// TestWaitForPrepared: requests of every kind wait until a prepared transaction has ended, and then
// see what it has done.
func TestWaitForPrepared(t *testing.T) {
	for _, end := range []string{"commit", "abort"} {
		t.Run(end, func(t *testing.T) {
			db, clients := withHeld(t, nil)
			other := dial(t, db.MemcacheAddr())
			other.ask(t, "get free\r\n", "VALUE free 0 1\r\nf\r\nEND\r\n")
			other.send(t, end+" t\r\n")
			if line, err := readLine(other.in); err != nil || strings.Contains(line, "ERROR") {
				t.Fatal(line, err)
			}
			for i, c := range clients {
				want := waiters[i].committed
				if end == "abort" {
					want = waiters[i].aborted
				}
				want = strings.TrimSuffix(wireText(want, i), "\r\n")
				if got, err := c.take(len(want)); got != want {
					t.Errorf("%s: %q (%v), want %q", waiters[i].request, got, err, want)
				}
			}
		})
	}
}

// TestWaitForPreparedEnds: whoever has waited for as long as a request may, or will send nothing more,
// or waits when the server stops, is told so, and what he wanted has not happened, nor does it later.
func TestWaitForPreparedEnds(t *testing.T) {
	for _, way := range []string{"time", "half-close", "stop"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel() // not with other tests: a process that they fork would briefly share the directory's lock
			var config weensydb.Config
			db, clients := withHeld(t, func(c *weensydb.Config) {
				if way == "time" {
					c.RequestTimeout = time.Second // also limits the setup
				}
				config = *c
			})
			closed := make(chan error, 1)
			if way == "stop" {
				go func() { closed <- db.Close() }()
			}
			for i, c := range clients {
				if way == "half-close" {
					c.Conn.(*net.TCPConn).CloseWrite()
				}
				w := waiters[i]
				misreadsError := w.listener == "memcache" && (w.request[0] == 'g' || strings.Contains(w.request, "noreply"))
				if misreadsError {
					if got, err := io.ReadAll(c.in); err != nil || strings.Contains(string(got), "ERROR") {
						t.Errorf("%s: %q (%v), want a closed connection", w.request, got, err)
					}
					continue
				}
				for line := ""; !strings.HasSuffix(line, "SERVER_ERROR key held by a prepared transaction"); {
					var err error
					if line, err = readLine(c.in); err != nil {
						t.Fatalf("%s: %v", waiters[i].request, err)
					}
				}
			}
			if way == "stop" {
				if err := <-closed; err != nil {
					t.Fatal(err)
				}
				db = openWith(t, func(c *weensydb.Config) { c.Dir = config.Dir })
			}
			other := dial(t, db.MemcacheAddr())
			other.send(t, "commit t\r\n")
			if line, err := readLine(other.in); !strings.HasPrefix(line, "COMMITTED #") {
				t.Fatal(line, err)
			}
			for i := range waiters {
				other.ask(t, fmt.Sprintf("get k%d\r\n", i), fmt.Sprintf("VALUE k%d 0 1\r\n7\r\nEND\r\n", i))
			}
		})
	}
}

// TestUnlockWaits: a grant on which a prepared transaction depends is given back when that has ended,
// by whichever of its names; and so is a message.
func TestUnlockWaits(t *testing.T) {
	db := openWith(t, nil)
	c, other := dial(t, db.MemcacheAddr()), dial(t, db.WeensyAddr())
	c.ask(t, "lockall 2 x y 60000\r\n", "LOCKED 1 60000 0\r\n")
	c.ask(t, "send box 1\r\nm\r\ntake box 60000\r\n", "SENT #2\r\nMESSAGE box 1 #2 3\r\nm\r\n")
	c.ask(t, "begin\r\nfence y 1\r\nack box 2 3\r\nprepare t\r\n", "OK\r\nQUEUED\r\nQUEUED\r\nFENCED\r\nACKED\r\nPREPARED #4\r\n")
	other.ask(t, "hello\r\nunlock x 1\r\nack box 2 3\r\n", "ERROR\r\n") // it waits when this is answered
	c.ask(t, "abort t\r\n", "OK\r\n")
	other.expect(t, "UNLOCKED\r\nACKED\r\n")
}

// TestNoWaitAfterHalfClose: who will send nothing more does not begin to wait either.
func TestNoWaitAfterHalfClose(t *testing.T) {
	const held = "SERVER_ERROR key held by a prepared transaction\r\n"
	db, _ := withHeld(t, nil)
	c := dial(t, db.MemcacheAddr())
	c.send(t, "mg k0\r\nmg k0\r\nbegin\r\nget k0\r\ncommit\r\n")
	c.Conn.(*net.TCPConn).CloseWrite()
	c.expect(t, held+held+"OK\r\nQUEUED\r\nABORTED 1 "+held)
	c.expectEOF(t)
}

// TestEmptyPrepareRefused: a transaction of no commands needs room too, if it is prepared.
func TestEmptyPrepareRefused(t *testing.T) {
	db := openWith(t, func(c *weensydb.Config) { c.Memory, c.MaxItemSize = 64<<20, 1<<20 })
	c := dial(t, db.MemcacheAddr())
	for i := range 20 {
		c.ask(t, fmt.Sprintf("set k%d 0 0 1000000\r\n%1000000s\r\n", i, ""), "STORED\r\n")
	}
	c.ask(t, "cache_memlimit 16\r\n", "OK\r\n")
	c.ask(t, "begin\r\nprepare t\r\n", "OK\r\nABORTED 1 SERVER_ERROR out of memory storing object\r\n")
}
