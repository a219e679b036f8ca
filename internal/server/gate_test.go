package server_test

import (
	"fmt"
	"net"
	"runtime"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
)

const tooManyConns = "ERROR Too many open connections\r\n"

// admitted connects until the server answers a request.
func admitted(t *testing.T, db *weensydb.DB) (c *conn) {
	t.Helper()
	testutil.Retry(t, func() error {
		c = dial(t, db.MemcacheAddr())
		c.Write([]byte("mn\r\n"))
		if line, err := readLine(c.in); line != "MN" {
			c.Close()
			return fmt.Errorf("got %q (%v)", line, err)
		}
		return nil
	})
	return c
}

func TestSilentConnectionsMakeRoom(t *testing.T) {
	t.Parallel()
	db := openWith(t, func(c *weensydb.Config) { c.MaxConns = 4 })
	idle, start := admitted(t, db), time.Now()
	first, second, third := dial(t, db.MemcacheAddr()), dial(t, db.MemcacheAddr()), dial(t, db.MemcacheAddr())
	second.send(t, "ge") // not a request yet
	admitted(t, db)
	if age := time.Since(start); age < 2*time.Second {
		t.Errorf("a connection was dropped after only %v", age)
	}
	first.expectEOF(t)
	admitted(t, db)
	second.expectEOF(t)
	third.ask(t, "mn\r\n", "MN\r\n")
	dial(t, db.MemcacheAddr()).expect(t, tooManyConns)
	if n := statOf(t, idle, "silent_kicks"); n != 2 {
		t.Errorf("silent_kicks is %d, want 2", n)
	}
}

func TestMaxConnsPerAddr(t *testing.T) {
	db := openWith(t, func(c *weensydb.Config) { c.MaxConnsPerAddr = 2 })
	first := admitted(t, db)
	admitted(t, db)
	dial(t, db.WeensyAddr()).expect(t, tooManyConns)
	if runtime.GOOS == "linux" { // where all of 127.0.0.0/8 is configured
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
		other, err := dialer.Dial("tcp", db.MemcacheAddr())
		if err != nil {
			t.Fatal(err)
		}
		defer other.Close()
		expectConnections(t, first, 3)
	}
	first.Close()
	admitted(t, db)
}
