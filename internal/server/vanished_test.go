package server_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
)

// TestVanishedBehindMuch: who waits for a lock, has sent more behind that request than the
// server reads ahead, and goes away, does not wait for ever.
func TestVanishedBehindMuch(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	db := openWith(t, func(c *weensydb.Config) { c.RequestTimeout = beyondPauses })
	c := dial(t, db.MemcacheAddr())
	c.ask(t, "lock a 1000000\r\n", "LOCKED 1 1000000 0\r\n")
	gone := dial(t, db.MemcacheAddr())
	gone.send(t, "lock a 1000000 1000000000\r\n"+strings.Repeat("mn\r\n", 100_000))
	expectConnections(t, c, 2)
	gone.Close()
	expectConnections(t, c, 1)
	c.ask(t, "unlock a 1\r\nlock a 1000000\r\n", "UNLOCKED\r\n"+fmt.Sprintf("LOCKED %d 1000000 0\r\n", 3))
}

// TestVanishedWithinTransaction: of a client that goes away between begin and commit nothing
// happens; of one that has sent commit all does.
func TestVanishedWithinTransaction(t *testing.T) {
	db := openWith(t, nil)
	c := dial(t, db.MemcacheAddr())
	at := addresses{db.WeensyAddr(), db.MemcacheAddr()}
	for i := range 2 {
		addr, onWeensy := at.of(i)
		w := wording{onWeensy}
		for end, want := range map[string]string{"": "END\r\n", "com": "END\r\n", "commit\r\n": "VALUE k 0 1\r\nv\r\nEND\r\n"} {
			gone := dial(t, addr)
			gone.queue(t, []string{w.set("k", 1)})
			gone.send(t, end)
			gone.Close()
			expectConnections(t, c, 1)
			c.ask(t, "get k\r\n", want)
			c.ask(t, "flush_all\r\n", "OK\r\n")
		}
	}
}

// TestIdleTransaction: who has begun a large transaction and does not go on has to give
// others back what it holds. A small one may be left open.
func TestIdleTransaction(t *testing.T) {
	db := openWith(t, func(c *weensydb.Config) { c.RequestTimeout = shortly }) // before stalled clients lose memory
	small := dial(t, db.MemcacheAddr())
	small.ask(t, "begin\r\nset small 0 0 1\r\nx\r\n", "OK\r\nQUEUED\r\n")
	value := strings.Repeat("x", 900_000)
	for range 10 {
		c := dial(t, db.MemcacheAddr())
		fmt.Fprintf(c, "begin\r\nset k 0 0 %d\r\n%s\r\n", len(value), value) // the timeout may end it
	}
	slow := dial(t, db.MemcacheAddr())
	slow.send(t, "begin\r\nset k 0 0 5000\r\n"+value[:5000]+"\r\n")
	testutil.Retry(t, func() error {
		if _, err := slow.Write([]byte("get k\r\n")); err == nil {
			return fmt.Errorf("it can be prolonged")
		}
		return nil
	})
	testutil.Retry(t, func() error {
		c := dial(t, db.MemcacheAddr()) // after a pause, this request times out too
		defer c.Close()
		fmt.Fprintf(c, "set k 0 0 %d\r\n%s\r\n", len(value), value)
		if line, err := readLine(c.in); line != "STORED" {
			return fmt.Errorf("another client's set: %s %v", line, err)
		}
		return nil
	})
	small.ask(t, "commit\r\n", "STORED\r\nCOMMITTED #")
}

// TestMessageWithoutRoom: recv waits for buffer memory, and the message is not lost.
func TestMessageWithoutRoom(t *testing.T) {
	t.Parallel()
	db := openWith(t, nil)
	c := dial(t, db.MemcacheAddr())
	value := strings.Repeat("x", 900_000)
	c.ask(t, fmt.Sprintf("send a %d\r\n%s\r\n", len(value), value), "SENT #1\r\n")
	stall(t, db, 12, setOf("k", bigSize)[:600_000])
	expectPositive(t, c, "buffer_waits")
	c.ask(t, "recv a\r\n", fmt.Sprintf("MESSAGE a %d #1\r\n%s\r\n", len(value), value))
}

// TestBackloggedWait: more than 2 KiB behind a wait limits it to RequestTimeout, even if the
// server has read all of it.
func TestBackloggedWait(t *testing.T) {
	t.Parallel()
	db := openWith(t, func(c *weensydb.Config) { c.RequestTimeout = time.Second })
	c := dial(t, db.MemcacheAddr())
	c.ask(t, "recv a 600000\r\n"+strings.Repeat("mn\r\n", 600), "EMPTY\r\nMN\r\n")
}
