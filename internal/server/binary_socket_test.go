package server_test

import (
	"encoding/base64"
	"net/url"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/server"
	"weensydb/internal/testutil/packet"
	"weensydb/internal/wire"
)

// askBinary sends one request and returns its first reply.
func (c *conn) askBinary(t *testing.T, request pk) pk {
	t.Helper()
	c.send(t, packet.Requests(request))
	reply, err := packet.ReadReply(c.in)
	if err != nil || reply.Op != request.Op || reply.Opaque != request.Opaque {
		t.Fatalf("%v: got %v, %v", request, reply, err)
	}
	return reply
}

// A key with line ends cannot forge lines in a listing, and text clients can name it at any length.
func TestKeysOfAnyBytes(t *testing.T) {
	t.Parallel()
	db := openDB(t, weensydb.Config{})
	binary, text := dial(t, db.MemcacheAddr()), dial(t, db.MemcacheAddr())
	key := "a b\r\nFORGED\r\nEND\r\n\x00\xff:"
	key += strings.Repeat("k", wire.MaxKeyLen-len(key))
	encoded := base64.StdEncoding.EncodeToString([]byte(key))
	text.ask(t, "stats detail on\r\n", "OK\r\n")
	binary.askBinary(t, pk{Op: packet.Set, Extras: packet.Words(0, 0), Key: key, Value: "v"})
	binary.send(t, strings.Repeat(packet.Requests(pk{Op: packet.AppendQ, Key: key}), 2000)) // makes it a hot key
	binary.askBinary(t, pk{Op: packet.Noop})

	text.ask(t, "mg "+encoded+" b k v\r\n", "VA 1 k"+encoded+" b\r\nv\r\n")
	text.ask(t, "mg "+base64.StdEncoding.EncodeToString([]byte(key+"k"))+" b\r\n", wire.ErrKeyDecode+"\r\n")
	text.ask(t, "lru_crawler mgdump all\r\n", "OK\r\nmg "+encoded+" b\r\nEN\r\n")
	listing := func(request string) (all string) {
		text.send(t, request+"\r\nmn\r\n")
		for {
			line, err := readLine(text.in)
			if line == "MN" {
				return all
			}
			if all += line + "\r\n"; err != nil || line == "FORGED" {
				t.Fatalf("%s: %q, %v", request, all, err)
			}
		}
	}
	dumped := strings.TrimPrefix(strings.Fields(listing("lru_crawler metadump all"))[1], "key=")
	if got, err := url.PathUnescape(dumped); got != key {
		t.Errorf("metadump lists %q, %v", got, err)
	}
	for _, arg := range []string{"cachedump 1 0", "detail dump", "hotkeys", "slowlog"} {
		listing("stats " + arg)
	}
	listing("begin\r\nmd " + encoded + " b\r\nprepare tx")
	var held wire.Reply
	if _, err := wire.ParseReply(wire.Memcache, []byte(listing("prepared")), 0, &held); err != nil || string(held.Key) != key {
		t.Errorf("prepared lists %q, %v", held.Key, err)
	}
}

// Each argument of stats gives a binary client the rows that a text client gets.
func TestBinaryStats(t *testing.T) {
	t.Parallel()
	db := openDB(t, weensydb.Config{})
	binary, text := dial(t, db.MemcacheAddr()), dial(t, db.MemcacheAddr())
	for arg, want := range map[string]uint16{"detail on": 0, "reset": 0, "unknown": 0x01, "detail": 0x04, "cachedump 99 0": 0x04} {
		if got := binary.askBinary(t, pk{Op: packet.Stat, Opaque: 7, Key: arg}); got.Status != want || want == 0 && got.Key+got.Value != "" {
			t.Errorf("%s: %v, want status %#x", arg, got, want)
		}
	}
	text.ask(t, "set p:k 0 0 1\r\nv\r\n", "STORED\r\n")
	for _, arg := range []string{"", "settings", "items", "slabs", "sizes", "conns", "cachedump 1 0", "detail dump", "slowlog", "hotkeys"} {
		var want, got []string
		text.send(t, "stats "+arg+"\r\n")
		for line, err := readLine(text.in); line != "END"; line, err = readLine(text.in) {
			if err != nil {
				t.Fatal(err)
			}
			want = append(want, strings.Fields(line)[1])
		}
		p, err := binary.askBinary(t, pk{Op: packet.Stat, Opaque: 7, Key: arg}), error(nil)
		for ; p != (pk{Op: packet.Stat, Opaque: 7}); p, err = packet.ReadReply(binary.in) {
			if got = append(got, p.Key); err != nil || p.Status != 0 || p.Opaque != 7 {
				t.Fatalf("%s: %v, %v", arg, p, err)
			}
		}
		// The slow log may grow between the two requests.
		if arg != "slowlog" && strings.Join(got, " ") != strings.Join(want, " ") {
			t.Errorf("%s: rows %q, want %q", arg, got, want)
		}
	}
}

// Large values are streamed without a trailer, alone and within a pipeline.
func TestBinaryLargeValues(t *testing.T) {
	server.OnBothDrivers(t, func(t *testing.T) {
		c := dial(t, openDB(t, weensydb.Config{}).MemcacheAddr())
		for _, size := range []int{32<<10 - 1, 32 << 10, 100_001, 1<<20 - 1} {
			value := strings.Repeat("0123456", size/7+1)[:size]
			stored := c.askBinary(t, pk{Op: packet.Set, Extras: packet.Words(9, 0), Key: "k", Value: value})
			get, noop := pk{Op: packet.GetKQ, Key: "k"}, pk{Op: packet.Noop}
			hit := pk{Op: packet.GetKQ, CAS: stored.CAS, Extras: packet.Words(9), Key: "k", Value: value}
			c.ask(t, packet.Requests(get), packet.Replies(hit))
			c.ask(t, packet.Requests(noop, get, get, noop), packet.Replies(noop, hit, hit, noop))
		}
		if got := c.askBinary(t, pk{Op: packet.SetQ, Extras: packet.Words(0, 0), Key: "k", Value: strings.Repeat("v", 1<<20)}); got.Status != 0x03 {
			t.Errorf("a value above the limit: %v", got)
		}
		c.ask(t, packet.Requests(pk{Op: packet.Quit}), packet.Replies(pk{Op: packet.Quit}))
		c.expectEOF(t)
	})
}

func TestBinaryExpiryAndDelayedFlush(t *testing.T) {
	t.Parallel()
	clock := &fakeClock{now: epoch}
	c := dial(t, openDB(t, weensydb.Config{Now: clock.Now}).MemcacheAddr())
	for _, p := range []pk{
		{Op: packet.Set, Extras: packet.Words(0, 10), Key: "set"},
		{Op: packet.Incr, Extras: packet.Counter(1, 1, 20), Key: "incr"},
		{Op: packet.Set, Extras: packet.Words(0, 1), Key: "touch"}, {Op: packet.Touch, Extras: packet.Words(30), Key: "touch"},
		{Op: packet.Set, Extras: packet.Words(0, 1), Key: "gat"}, {Op: packet.Gat, Extras: packet.Words(40), Key: "gat"},
		{Op: packet.Set, Extras: packet.Words(0, 0), Key: "flush"}, {Op: packet.Flush, Extras: packet.Words(50)},
	} {
		c.askBinary(t, p)
	}
	for _, key := range []string{"set", "incr", "touch", "gat", "flush"} {
		clock.Advance(9 * time.Second)
		before := c.askBinary(t, pk{Op: packet.Get, Key: key})
		clock.Advance(time.Second)
		if after := c.askBinary(t, pk{Op: packet.Get, Key: key}); before.Status != 0 || after.Status != 1 {
			t.Errorf("%s: status %d a second before it expires, then %d", key, before.Status, after.Status)
		}
	}
}
