package server_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

func TestCountsAgesAndHolders(t *testing.T) {
	var wall atomic.Int64
	wall.Store(time.Now().UnixMilli())
	db := openWith(t, func(c *weensydb.Config) {
		c.Now = func() time.Time { return time.UnixMilli(wall.Load()) }
		c.Elapsed = func() time.Duration { return 0 }
	})
	c := dial(t, db.MemcacheAddr())
	c.ask(t, "send box 1\r\na\r\nsend box 1\r\nb\r\n", "SENT #1\r\nSENT #2\r\n")
	c.ask(t, "lock l 9000 0 @host:7/unique\r\nlock m 9000\r\n", "LOCKED 3 9000 0\r\nLOCKED 4 9000 0\r\n")
	wall.Add(300)
	c.ask(t, "holders\r\n", "HOLDER l 3 9000 0 300 host:7\r\nHOLDER m 4 9000 0 300 -\r\nEND\r\n")
	c.ask(t, "claim box 9000\r\n", "MESSAGE box 1 #1 5 1 300\r\na\r\n")
	c.ask(t, "peek box 0\r\n", "PEEKED box 1 #1 leased 1 300\r\na\r\n")
	c.ask(t, "release box 1 5 500\r\n", "RELEASED\r\n")
	wall.Add(100)
	c.ask(t, "peek box 0\r\n", "PEEKED box 1 #1 delayed 1 400\r\na\r\n")
	c.ask(t, "peek box 1\r\npeek box 2\r\n", "PEEKED box 1 #2 ready 0 400\r\nb\r\nEMPTY\r\n")
	c.ask(t, "peek box 18446744073709551615\r\n", "EMPTY\r\n")
	c.ask(t, "backlog b\r\n", "BACKLOG box 2 0 2 0 1 400 0\r\nEND\r\n")
	c.ask(t, "backlog_retries b\r\n", "BACKLOG box 2 0 2 0 1 400 0 1\r\nEND\r\n")
	c.ask(t, "recv box\r\n", "MESSAGE box 1 #2\r\nb\r\n")

	// No request advances the clock while the worker waits.
	c.ask(t, "mn\r\nclaim box 9000 9999999\r\n", "MN\r\n")
	wall.Add(410)
	c.expect(t, "MESSAGE box 1 #1 9 2 9\r\na\r\n")
}

// openWithoutTime returns a database whose clocks stand still.
func openWithoutTime(t *testing.T) *weensydb.DB {
	now := time.Now()
	return openWith(t, func(c *weensydb.Config) {
		c.Now = func() time.Time { return now }
		c.Elapsed = func() time.Duration { return 0 }
	})
}

func TestReserveAndYield(t *testing.T) {
	c := dial(t, openWithoutTime(t).MemcacheAddr())
	for _, step := range [][2]string{
		{"send box 1\r\na\r\nsend box 1\r\nb", "SENT #1\r\nSENT #2"},
		{"reserve box 9000 0 one", "MESSAGE box 1 #1 3 1 0 1\r\na"},
		{"reserve box 9000 0 one", "MESSAGE box 1 #1 3 1 0 1\r\na"},
		{"yield box 1 2 0", "LOST"},
		{"yield box 1 3 0", "RELEASED"},
		{"yield box 1 3 0", "LOST"},
		{"reserve box 9000 0 one", "MESSAGE box 1 #1 6 2 0 1\r\na"}, // The ID has ended with its lease.
		{"release box 1 6 0", "RELEASED"},
		{"reserve box 9000 0 two retry", "MESSAGE box 1 #1 8 3 0 2\r\na"},
		{"yield box 1 8 5000", "RELEASED"},
		{"reserve box 9000 0 two", "LOST"}, // The retry has overtaken this request.
		{"peek box 0", "PEEKED box 1 #1 delayed 3 5000\r\na"},
		{"reserve box 9000 0 three 1", "MESSAGE box 1 #1 10 4 0 2\r\na"},
		{"reserve box 9000 0 three 2", "LOST"}, // The ID has another message.
		{"reserve box 9000 9999999 four 1", "EMPTY"},
		{"reserve box 9000 0 four 3", "EMPTY"},
		{"reserve box 9000 0 four 0", wire.ErrFormat},
		{"reserve box 9000 0 four 2 retry", wire.ErrFormat},
		{"reserve box 9000 0", wire.ErrFormat},
		{"reserve box 9000 0 noreply", wire.ErrFormat},
		{"claim box 9000", "MESSAGE box 1 #2 11 1 0\r\nb"},
	} {
		c.ask(t, step[0]+"\r\n", step[1]+"\r\n")
	}
}

// A request may still wait on a connection that its client has given up.
func TestRetryEndsTheFirstReserve(t *testing.T) {
	db := openWithoutTime(t)
	first, c := dial(t, db.MemcacheAddr()), dial(t, db.MemcacheAddr())
	first.ask(t, "mn\r\nreserve box 9000 9999999 id\r\n", "MN\r\n")
	testutil.Eventually(t, "the first request waits", func() bool {
		boxes, err := db.Mailboxes(t.Context(), "")
		return err == nil && len(boxes) == 1
	})
	c.ask(t, "reserve box 9000 0 id retry\r\nsend box 1\r\na\r\n", "EMPTY\r\nSENT #2\r\n")
	first.expect(t, "LOST\r\n")
	c.ask(t, "peek box 0\r\n", "PEEKED box 1 #2 ready 0 0\r\na\r\n")
}

func TestUsersDoNotShareLeaseIDs(t *testing.T) {
	db := openWithUsers(t, nil)
	root, writer := db.as(t, "root"), db.as(t, "app")
	root.ask(t, "send a:box 1\r\na\r\n", "SENT #1\r\n")
	if reply := root.firstLine(t, "reserve a:box 600000 0 id\r\n"); !strings.HasPrefix(reply, "MESSAGE") {
		t.Fatalf("got %q", reply)
	}
	writer.ask(t, "reserve a:box 600000 0 id retry\r\n", "EMPTY\r\n")
}

func TestPurgeOfOneMessage(t *testing.T) {
	c := dial(t, openWithoutTime(t).WeensyAddr())
	c.ask(t, "protocol memcache\r\n", "OK\r\n")
	const count = 200 // The last ones are packed.
	for i := 1; i <= count; i++ {
		c.ask(t, "send box 1\r\na\r\n", fmt.Sprintf("SENT #%d\r\n", i))
	}
	for _, step := range [][2]string{
		{"take box 9000\r\ntake box 9000", "MESSAGE box 1 #1 201\r\na\r\nMESSAGE box 1 #2 202\r\na"},
		{"release box 2 202 5000", "RELEASED"},
		{"purge message box 0", wire.ErrPurgeUsage}, {"purge message box", wire.ErrPurgeUsage},
		{"purge message box 1 2", wire.ErrPurgeUsage}, {"purge mailboxes name box 1", wire.ErrPurgeUsage},
		{"purge message other 1", "PURGED 0 0"}, {"purge message box 201", "PURGED 0 0"},
		{"purge message box 1", "PURGED 1 0"}, {"purge message box 1", "PURGED 0 0"}, {"ack box 1 201", "LOST"},
		{"purge message box 2", "PURGED 1 0"}, {"purge message box 3", "PURGED 1 0"}, {"purge message box 190", "PURGED 1 0"},
		{"peek box 189", "PEEKED box 1 #191 ready 0 0\r\na"},
		{"take box 9000", "MESSAGE box 1 #4 208\r\na"},
		{"nowait\r\nbegin\r\nack box 4 208\r\nprepare t", "OK\r\nOK\r\nQUEUED\r\nACKED\r\nPREPARED #209"},
		{"purge message box 4", wire.ErrHeld},
		{"mailboxes", "MAILBOX box 196 1 196 0\r\nEND"},
	} {
		c.ask(t, step[0]+"\r\n", step[1]+"\r\n")
	}
}

func TestTransactionWakesAWaiter(t *testing.T) {
	db := openWith(t, func(*weensydb.Config) {})
	worker, c := dial(t, db.MemcacheAddr()), dial(t, db.MemcacheAddr())
	worker.ask(t, "mn\r\nrecv box 9999999\r\n", "MN\r\n")
	c.queue(t, []string{"send box 1\r\na\r\n"})
	c.ask(t, "commit\r\n", "SENT\r\nCOMMITTED #1\r\n")
	worker.expect(t, "MESSAGE box 1 #1\r\na\r\n")
}

func TestTransactionSendsAnyLegalMessage(t *testing.T) {
	const size = store.MaxTransaction + 1<<20
	db := openWith(t, func(c *weensydb.Config) { c.Memory, c.MaxItemSize = 512<<20, size+100 })
	c := dial(t, db.MemcacheAddr())
	send := fmt.Sprintf("send box %d\r\n%s\r\n", size, strings.Repeat("b", size))
	c.queue(t, []string{"after 1\r\n", send, "set progress 0 0 1\r\n1\r\n"})
	c.ask(t, "commit_once id\r\n", "OK\r\nSENT\r\nSTORED\r\nCOMMITTED #1\r\n")
	c.queue(t, []string{send})
	c.ask(t, send, "SERVER_ERROR transaction too large\r\n")
}

func TestTinyMessagesFillHalfOfTheMemory(t *testing.T) {
	db := openWith(t, func(c *weensydb.Config) { c.Memory, c.Durability = weensydb.MinMemory, weensydb.DurabilityNone })
	c := dial(t, db.MemcacheAddr())
	batch := slices.Repeat([]string{"send box 1\r\nx\r\n"}, store.MaxRequests)
	last := "COMMITTED"
	for strings.HasPrefix(last, "COMMITTED") {
		c.queue(t, batch)
		last = c.commit(t)
	}
	if last != "ABORTED 1024 SERVER_ERROR mailbox full" {
		t.Fatalf("the last batch: %s", last)
	}
	c.ask(t, fmt.Sprintf("set key 0 0 500000\r\n%s\r\n", strings.Repeat("v", 500_000)), "STORED\r\n")
	c.queue(t, append([]string{"nolimit\r\n"}, batch...))
	if last = c.commit(t); !strings.HasPrefix(last, "COMMITTED") {
		t.Errorf("with nolimit: %s", last)
	}
	c.ask(t, batch[0], "SERVER_ERROR mailbox full\r\n")
}

func TestSendRefusesReusedID(t *testing.T) {
	c := dial(t, openWith(t, func(*weensydb.Config) {}).MemcacheAddr())
	c.ask(t, "send orders 6 order-17 noreply\r\ncharge\r\nsend orders 6 order-17\r\nrefund\r\n", wire.ErrReused+"\r\n")
	c.ask(t, "mailboxes\r\n", "MAILBOX orders 1 0 6 0\r\nEND\r\n")
}
