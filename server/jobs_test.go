package server_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/store"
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
