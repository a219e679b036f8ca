package proxy

import (
	"errors"
	"io"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/packet"
	"weensydb/internal/wire"
)

// tooLarge exceeds the limit of smallItems, but not that of the proxy.
var tooLarge = strings.Repeat("x", 4<<10)

func smallItems(t *testing.T, cache bool) *weensydb.DB {
	return openServer(t, weensydb.Config{MaxItemSize: 2 << 10, Cache: cache})
}

func TestRefusedQuietWriteIsNotConfirmed(t *testing.T) {
	db := smallItems(t, false)
	r := startProxy(t, db.MemcacheAddr())
	confirmations := []string{"get other cart", "mg cart v q", "mn", "nowait\r\nget cart"}
	for _, confirmation := range confirmations {
		client := r.dial()
		testutil.Talk(t, client, set("cart", "old", "")+set("session", "x", ""), "STORED\r\nSTORED\r\n")
		testutil.Talk(t, client, set("cart", tooLarge, " noreply")+"get other\r\n", "END\r\n")
		io.WriteString(client, confirmation+"\r\n")
		wantClosed(t, client, "")
		io.WriteString(client, "delete session noreply\r\n") // as if it had been under way
		testutil.Eventually(t, "the logout", func() bool {
			_, err := db.Get(t.Context(), "session")
			return errors.Is(err, weensydb.ErrNotFound)
		})
	}
	if n := r.Counters().LostWrites.Load(); n != uint64(len(confirmations)) {
		t.Errorf("%d writes are counted, want %d", n, len(confirmations))
	}
	superseded := set("cart", tooLarge, " noreply") + set("cart", "new", " noreply") + "get cart\r\n"
	testutil.Talk(t, r.dial(), superseded, hit("cart", "new")+"END\r\n")
}

func TestMutedClientTakesNoMessage(t *testing.T) {
	db := smallItems(t, false)
	testutil.Must(t, db.Mailbox("jobs").Send(t.Context(), []byte("job")))
	client := startProxy(t, db.MemcacheAddr()).dial()
	testutil.Talk(t, client, set("cart", tooLarge, " noreply")+"get other\r\n", "END\r\n")
	io.WriteString(client, "recv jobs\r\n")
	wantClosed(t, client, "")
	io.WriteString(client, "recv jobs\r\n"+set("done", "recv jobs", " noreply"))
	testutil.Eventually(t, "the last write", func() bool {
		item, err := db.Get(t.Context(), "done")
		return err == nil && string(item.Value) == "recv jobs"
	})
	testutil.Talk(t, testutil.Dial(t, db.MemcacheAddr()), "mailboxes\r\n", "MAILBOX jobs 1 0 3 0\r\nEND\r\n")
}

func TestCacheRefusesAsMemcachedDoes(t *testing.T) {
	client := startProxy(t, smallItems(t, true).MemcacheAddr()).dial()
	testutil.Talk(t, client, set("k", "old", "")+set("k", tooLarge, " noreply")+"get k\r\nmn\r\n", "STORED\r\nEND\r\nMN\r\n")
	testutil.Talk(t, client, set("k", tooLarge, ""), wire.ErrTooLarge+"\r\n")
}

func TestRefusedBinaryWriteIsNotConfirmed(t *testing.T) {
	requests := packet.Requests(
		packet.Packet{Op: packet.SetQ, Key: "k", Extras: packet.Words(0, 0), Value: tooLarge},
		packet.Packet{Op: packet.Noop},
		packet.Packet{Op: packet.GetKQ, Key: "k", Opaque: 1},
		packet.Packet{Op: packet.Noop},
	)
	noop := packet.Replies(packet.Packet{Op: packet.Noop})
	refusal := packet.Replies(packet.Packet{Op: packet.SetQ, Status: 3, Value: "Too large."}) + noop
	for _, cache := range []bool{false, true} {
		server := smallItems(t, cache).MemcacheAddr()
		for _, addr := range []string{server, startProxy(t, server).addr} {
			client := testutil.Dial(t, addr)
			testutil.Talk(t, client, requests, refusal)
			if cache {
				testutil.Talk(t, client, "", noop)
			} else {
				wantClosed(t, client, "")
			}
		}
	}
}
