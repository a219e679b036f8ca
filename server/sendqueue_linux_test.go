package server_test

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"

	"weensydb"
)

func TestSendQueuesAreBounded(t *testing.T) {
	const clients = 30
	db, c := openForStalls(t)
	stall(t, db, clients, strings.Repeat("get medium\r\n", 150))
	before := 0
	eventually(t, func() error {
		now := statOf(t, c, "get_hits")
		if now < clients || now != before {
			before = now
			return fmt.Errorf("still executing, after %d gets", now)
		}
		return nil
	})
	sockets, err := os.ReadFile("/proc/net/tcp")
	if err != nil {
		t.Fatal(err)
	}
	limit, found := 128<<10, 0
	if *portable {
		limit = 640 << 10
	}
	local := fmt.Sprintf(":%04X", netip.MustParseAddrPort(db.MemcacheAddr()).Port())
	for line := range strings.Lines(string(sockets)) {
		if fields, queued := strings.Fields(line), 0; strings.HasSuffix(fields[1], local) {
			found++
			if _, err := fmt.Sscanf(fields[4], "%x:", &queued); err != nil || queued > limit {
				t.Errorf("a send queue holds %d bytes (%v), want at most %d", queued, err, limit)
			}
		}
	}
	if found == 0 {
		t.Error("the server's sockets are not listed")
	}
}

// A client may send a long pipeline before it reads the first reply.
func TestWriteAllThenRead(t *testing.T) {
	requests := 100
	if *portable {
		requests = 15 // its send buffer is fixed
	}
	db := openWith(t, func(c *weensydb.Config) { c.Cache, c.Dir = true, "" })
	request := strings.Repeat(setOf("k", 15_000)+"get k\r\n", requests) + strings.Repeat(setOf("pad", 100_000), 100)
	reply := strings.Repeat("STORED\r\n"+valueOf("k", 15_000), requests) + strings.Repeat("STORED\r\n", 100)
	stall(t, db, 2, setOf("k", 15_000)+strings.Repeat("get k\r\n", 20_000))
	clients := map[string]func(*testing.T){}
	for i := range 8 { // together, more than the allowance
		clients[fmt.Sprint(i)] = func(t *testing.T) {
			c := dial(t, db.MemcacheAddr())
			c.Conn.(*net.TCPConn).SetWriteBuffer(64 << 10)
			c.ask(t, request, reply)
		}
	}
	concurrently(t, clients)
}
