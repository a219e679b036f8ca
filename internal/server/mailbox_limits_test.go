package server_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
)

// TestMailboxLimits: a mailbox that is full, and a database, refuse messages and keep
// those that they have; when some are taken there is room again.
func TestMailboxLimits(t *testing.T) {
	const size = 120 << 10
	db := openWith(t, func(c *weensydb.Config) { c.Memory, c.MaxItemSize = weensydb.MinMemory, 128<<10 })
	c := dial(t, db.WeensyAddr())
	body := strings.Repeat("b", size)
	fill := func(box string) (sent int, refusal string) {
		for {
			c.send(t, fmt.Sprintf("send %s %d\r\n%s", box, size, body))
			line, err := readLine(c.in)
			if !strings.HasPrefix(line, "SENT ") || sent > weensydb.MinMemory/size {
				return sent, fmt.Sprint(line, err)
			}
			sent++
		}
	}
	first, refusal := fill("box0")
	if first == 0 || refusal != "SERVER_ERROR mailbox full<nil>" {
		t.Fatalf("after %d messages: %s", first, refusal)
	}
	total, boxes := first, 1
	for ; refusal == "SERVER_ERROR mailbox full<nil>"; boxes++ {
		var sent int
		sent, refusal = fill(fmt.Sprint("box", boxes))
		total += sent
	}
	if refusal != "SERVER_ERROR out of memory storing object<nil>" || total < weensydb.MinMemory/size/2 {
		t.Fatalf("after %d messages in %d mailboxes: %s", total, boxes, refusal)
	}
	for box := range boxes {
		for {
			c.send(t, fmt.Sprintf("recv box%d\r\n", box))
			if got, err := c.message(); errors.Is(err, errNoMessage) {
				break
			} else if err != nil || got != body {
				t.Fatalf("a message of %d bytes (%v)", len(got), err)
			}
			total--
		}
	}
	if total != 0 {
		t.Errorf("%d messages are lost", total)
	}
	if again, refusal := fill("box0"); again != first {
		t.Errorf("once it is empty it takes %d, not %d messages: %s", again, first, refusal)
	}
}

// TestMailboxOfSilent: a client that asks for messages and does not read them gets no
// more than its connection holds; the others are there for whoever does.
func TestMailboxOfSilent(t *testing.T) {
	const size, messages = 200 << 10, 60
	db := openWith(t, func(c *weensydb.Config) { c.Memory = 512 << 20 })
	silent, c := dial(t, db.WeensyAddr()), dial(t, db.WeensyAddr())
	for range messages {
		c.send(t, fmt.Sprintf("send box %d\r\n%s", size, strings.Repeat("b", size)))
	}
	for range messages {
		if line, err := readLine(c.in); !strings.HasPrefix(line, "SENT ") {
			t.Fatalf("got %q (%v)", line, err)
		}
	}
	silent.send(t, strings.Repeat("recv box\r\n", messages))
	if _, err := silent.in.Peek(1); err != nil { // it has begun
		t.Fatal(err)
	}
	got := 0
	for {
		c.send(t, "recv box\r\n")
		if _, err := c.message(); errors.Is(err, errNoMessage) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		got++
	}
	t.Logf("of %d messages %d were left", messages, got)
	if got < messages/4 {
		t.Errorf("of %d messages only %d were left", messages, got)
	}
}

// TestAwaitedMessageNeedsNoRoom: who has waited with recv gets the message although others have all
// buffers by then. It has left its mailbox, and a refusal would lose it.
func TestAwaitedMessageNeedsNoRoom(t *testing.T) {
	testutil.SoakOnly(t)
	const size = 600_000
	var elapsed atomic.Int64
	db := openWith(t, func(c *weensydb.Config) {
		c.Memory, c.MaxItemSize = weensydb.MinMemory, 1<<20
		c.Elapsed = func() time.Duration { return time.Duration(elapsed.Load()) }
	})
	c, receiver, body := dial(t, db.WeensyAddr()), dial(t, db.WeensyAddr()), strings.Repeat("b", size)
	c.ask(t, fmt.Sprintf("send box %d\r\n%s", size, body), "SENT #1\r\n")
	c.ask(t, "take box 60000\r\n", fmt.Sprintf("MESSAGE box %d #1 2\r\n%s\r\n", size, body))
	receiver.ask(t, "hello\r\nrecv box 9999999\r\n", "ERROR\r\n") // it waits when this is answered
	stall(t, db, 12, setOf("k", bigSize)[:600_000])
	expectPositive(t, dial(t, db.MemcacheAddr()), "buffer_waits")
	elapsed.Store(int64(time.Hour))
	c.ask(t, "locks\r\n", "END\r\n") // it looks at the clock: the lease is over
	if got, err := receiver.message(); got != body {
		t.Errorf("a message of %d bytes (%v)", len(got), err)
	}
}
