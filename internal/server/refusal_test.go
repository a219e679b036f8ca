package server_test

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/packet"
	"weensydb/internal/wire"
)

// refusedSet is a quiet set that is too large.
func refusedSet(key string) string {
	return fmt.Sprintf("set %s 0 0 %d noreply\r\n%s\r\n", key, len(oversized), oversized)
}

func TestRefusedQuietWriteIsNotConfirmed(t *testing.T) {
	t.Parallel()
	db := openWith(t, nil)
	for _, confirmation := range []string{
		"get cart", "gets other cart", "gat 0 cart", "mg cart v", "mg cart v q", "incr cart 0", "mn", "version",
		"get" + manyKeys("k", 27_000) + " cart",
	} {
		c := dial(t, db.MemcacheAddr())
		c.ask(t, "set cart 0 0 1\r\n1\r\n"+refusedSet("cart")+"get other\r\n", "STORED\r\nEND\r\n")
		c.send(t, confirmation+"\r\n")
		c.expectEOF(t)
	}
}

func TestRefusalOutlastsAWaitForAMessage(t *testing.T) {
	t.Parallel()
	c := dial(t, openWith(t, nil).MemcacheAddr())
	c.ask(t, refusedSet("cart")+"recv box 20\r\n", "EMPTY\r\n")
	c.send(t, "get cart\r\n")
	c.expectEOF(t)
}

func TestFailedConditionIsNoRefusal(t *testing.T) {
	t.Parallel()
	c := dial(t, openWith(t, nil).MemcacheAddr())
	c.ask(t, "set k 0 0 1\r\nx\r\nadd k 0 0 1 noreply\r\ny\r\ncas k 0 0 1 99 noreply\r\ny\r\n", "STORED\r\n")
	c.ask(t, "incr k 1 noreply\r\ndelete none noreply\r\nmn\r\n", "MN\r\n")
	c.ask(t, refusedSet("k")+"set k 0 0 1 noreply\r\nz\r\nmg k v\r\nmn\r\n", "VA 1\r\nz\r\nMN\r\n")
}

func TestManyRefusalsAreNotForgotten(t *testing.T) {
	t.Parallel()
	c := openWithUsers(t, nil).as(t, "reader")
	for i := range 100 {
		c.send(t, fmt.Sprintf("delete k%d noreply\r\n", i))
	}
	c.send(t, "mg k99\r\n")
	c.expectEOF(t)
}

func TestMutedSessionExecutesLaterWrites(t *testing.T) {
	t.Parallel()
	db := openWithUsers(t, nil)
	root := db.as(t, "root")
	large := strings.Repeat("x", 100_000)
	root.ask(t, "set a:large 0 0 100000\r\n"+large+"\r\n", "STORED\r\n")
	for name, requests := range map[string]string{"refusal": refusedSet("a:k") + "get a:k\r\n", "denial": "get b:k\r\n"} {
		root.ask(t, "set a:session 0 0 1\r\nx\r\nset a:n 0 0 1\r\n0\r\nsend a:box 1 noreply\r\nm\r\n", "STORED\r\nSTORED\r\n")
		c := db.as(t, "a")
		c.send(t, requests+"get a:large\r\nrecv a:box 0\r\nbegin\r\nincr a:n 1\r\ncommit\r\n")
		c.send(t, strings.Repeat("incr a:n 1 noreply\r\n", 10_000))
		c.expectEOF(t)
		c.send(t, "delete a:session noreply\r\n") // as if it had been under way
		testutil.Eventually(t, "the logout after the "+name, func() bool { return root.firstLine(t, "mg a:session\r\n") == "EN\r\n" })
		root.ask(t, "mg a:n v\r\n", "VA 5\r\n10001\r\n")
		if line := root.firstLine(t, "recv a:box 0\r\n"); !strings.HasPrefix(line, "MESSAGE") {
			t.Fatalf("after the %s, the message is lost: %q", name, line)
		}
		root.expect(t, "m\r\n")
	}
}

func TestRefusedQuietWriteIsReported(t *testing.T) {
	t.Parallel()
	db := openWith(t, func(c *weensydb.Config) { c.DisableFlush = true })
	for _, request := range []string{refusedSet("k"), "flush_all noreply\r\n", "delete_prefix k noreply\r\n"} {
		c := dial(t, db.MemcacheAddr())
		c.send(t, request+"get k\r\n")
		c.expectEOF(t)
	}
	report := func(request string) string {
		c := dial(t, db.MemcacheAddr())
		c.send(t, request+"\r\nquit\r\n")
		text, _ := io.ReadAll(c.in)
		return string(text)
	}
	if stats := report("stats"); !strings.Contains(stats, "STAT dropped_writes 3\r\n") {
		t.Errorf("the statistics do not count three writes:\n%s", stats)
	}
	testutil.Eventually(t, "the condition", func() bool { return strings.Contains(report("stats health"), "writes_dropped") })
}

func TestDeniedGetIsNoMiss(t *testing.T) {
	t.Parallel()
	db := openWithUsers(t, nil)
	for _, get := range []string{"get b:k", "gat 0 a:k b:k", "get" + manyKeys("a:", 27_000) + " b:k"} {
		c := db.as(t, "a")
		c.ask(t, "get a:k\r\n"+get+"\r\n", "END\r\n")
		c.expectEOF(t)
	}
	db.as(t, "a").ask(t, "mg b:k\r\nnowait\r\nget b:k\r\n", denied+"OK\r\n"+denied)

	login := packet.Packet{Op: packet.SASLAuth, Key: "PLAIN", Value: "\x00a\x00secret"}
	loggedIn := packet.Packet{Op: packet.SASLAuth, Value: "Authenticated"}
	libmemcached, dalli := dial(t, db.MemcacheAddr()), dial(t, db.MemcacheAddr())
	libmemcached.ask(t, packet.Requests(login, packet.Packet{Op: packet.GetKQ, Key: "b:k", Opaque: 1}), packet.Replies(loggedIn))
	libmemcached.expectEOF(t)
	refusal := packet.Packet{Op: packet.GetKQ, Status: 0x20, Value: strings.TrimPrefix(wire.ErrDenied, "CLIENT_ERROR ")}
	dalli.ask(t, packet.Requests(login, packet.Packet{Op: packet.GetKQ, Key: "b:k"}), packet.Replies(loggedIn, refusal))
}
