package server_test

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/packet"
	"weensydb/internal/wire"
)

func restOf(t *testing.T, conn net.Conn) string {
	t.Helper()
	rest, err := io.ReadAll(conn)
	testutil.Must(t, err)
	return string(rest)
}

func TestPooledConnectionWritesOnlyDuringItsLease(t *testing.T) {
	for _, cache := range []bool{false, true} {
		db := openServer(t, cache)
		other := testutil.Dial(t, db.MemcacheAddr())
		testutil.Talk(t, other, "set k 0 0 1\r\n1\r\n", "STORED\r\n")
		for _, write := range []string{"incr k 1", "delete k", "set k 0 0 1\r\n5", "touch k -1", "flush_all", "gat -1 k"} {
			conn := testutil.Dial(t, db.MemcacheAddr())
			testutil.Talk(t, conn, "protocol pooled 1\r\n", "OK\r\n")
			time.Sleep(2 * time.Millisecond)
			testutil.Talk(t, conn, "get k\r\n"+write+"\r\n", "VALUE k 0 1\r\n1\r\nEND\r\n")
			if last := restOf(t, conn); last != wire.ErrNotLeader+"\r\n" && last != wire.ErrNoLeader+"\r\n" {
				t.Errorf("cache %v: after the lease, %q gets %q", cache, write, last)
			}
		}
		conn := testutil.Dial(t, db.MemcacheAddr())
		testutil.Talk(t, conn, "protocol pooled 1\r\n", "OK\r\n")
		time.Sleep(2 * time.Millisecond)
		testutil.Talk(t, other, "incr k 1\r\n", "2\r\n")
		testutil.Talk(t, conn, "protocol pooled 3600000\r\nincr k 1\r\n", "OK\r\n3\r\n")
		testutil.Talk(t, conn, "protocol pooled 0\r\nprotocol pooled\r\n", strings.Repeat(wire.ErrFormat+"\r\n", 2))
	}
}

func openServer(t *testing.T, cache bool) *weensydb.DB {
	return openWith(t, func(c *weensydb.Config) {
		if c.Cache = cache; cache {
			c.Dir, c.SegmentSize = "", 0
		}
	})
}

func TestPooledConnectionGetsLastLine(t *testing.T) {
	db := openServer(t, false)
	text, binary := testutil.Dial(t, db.MemcacheAddr()), testutil.Dial(t, db.MemcacheAddr())
	testutil.Talk(t, text, "protocol pooled 1000\r\nget incomplete", "OK\r\n")
	greeting := packet.Packet{Op: packet.Pooled, Extras: packet.Words(1000)}
	testutil.Talk(t, binary, packet.Requests(greeting), packet.Replies(packet.Packet{Op: packet.Pooled}))
	testutil.Must(t, db.Close())
	if last := restOf(t, text); last != wire.ErrNotLeader+"\r\n" {
		t.Errorf("the last line is %q", last)
	}
	last, err := packet.ReadReplies(binary)
	if err != nil || len(last) != 1 || last[0].Value != "not leader" {
		t.Errorf("the last packets are %v, %v", last, err)
	}
}
