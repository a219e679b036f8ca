package server_test

import (
	"fmt"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

func TestPurge(t *testing.T) {
	c := openWithUsers(t, nil).as(t, "root")
	for _, request := range []string{
		"lock a 600000", "lock ab 600000", "lockall 2 ac z 600000", "lock pinned 600000",
		"send m 1\r\nx", "send m 2\r\nxy", "send m2 1\r\nx",
	} {
		c.firstLine(t, request+"\r\n")
	}
	c.ask(t, "take m 600000\r\n", "MESSAGE m 1 #5 8\r\nx\r\n")
	c.ask(t, "begin\r\nfence pinned 4\r\nprepare t\r\n", "OK\r\nQUEUED\r\nFENCED\r\nPREPARED #9\r\n")
	for _, step := range [][2]string{
		{"mailboxes", "MAILBOX m 2 1 3 0\r\nMAILBOX m2 1 0 1 0\r\nEND"},
		{"purge locks", wire.ErrPurgeUsage}, {"purge locks all a", wire.ErrPurgeUsage}, {"purge locks prefix", wire.ErrPurgeUsage},
		{"purge locks name a", "PURGED 1 0"}, {"purge locks name a", "PURGED 0 0"}, {"renew a 1 1000", "LOST"},
		{"purge locks prefix a", "PURGED 3 0"}, {"purge locks all", "PURGED 0 1"},
		{"purge mailboxes name m", "PURGED 2 0"}, {"ack m 5 8", "LOST"}, {"mailboxes m", "MAILBOX m2 1 0 1 0\r\nEND"},
	} {
		c.ask(t, step[0]+"\r\n", step[1]+"\r\n")
	}
}

// TestPurgeFullMemory lists and purges locks and messages that have filled the memory.
func TestPurgeFullMemory(t *testing.T) {
	testutil.SoakOnly(t)
	db := openWithUsers(t, func(c *weensydb.Config) { c.Memory, c.Durability = 16<<20, weensydb.DurabilityAlways })
	c, admin := db.as(t, "root"), db.as(t, "admin")
	pad := strings.Repeat("x", 240)
	for what, format := range map[string]string{"locks": "lock %s%d 600000\r\n", "mailboxes": "send %s%d 0\r\n\r\n"} {
		n := 0
		for sent := 0; n == sent; {
			var batch []byte
			for range 500 {
				batch = fmt.Appendf(batch, format, pad, sent)
				sent++
			}
			c.send(t, string(batch))
			for range 500 {
				if c.firstLine(t, "") != wire.ErrNoMemory+"\r\n" {
					n++
				}
			}
		}
		listed := 0
		for line := c.firstLine(t, what+"\r\n"); line != "END\r\n"; line, _ = c.in.ReadString('\n') {
			if listed++; !strings.Contains(line, pad) {
				t.Fatalf("%s: %q", what, line)
			}
		}
		if listed != n || n < 10_000 {
			t.Errorf("%d of %d %s were listed", listed, n, what)
		}
		admin.ask(t, "purge "+what+" all\r\n", fmt.Sprintf("PURGED %d 0\r\n", n))
		c.ask(t, what+"\r\nset k 0 0 1\r\nx\r\n", "END\r\nSTORED\r\n")
	}
}

// TestUsersDoNotShareIDs checks that sessions pass their user on with request IDs and transactions.
func TestUsersDoNotShareIDs(t *testing.T) {
	db := openWithUsers(t, nil)
	a, b := db.as(t, "a"), db.as(t, "b")
	a.ask(t, "send shared:m 1 id\r\nx\r\nabort t\r\n", "SENT #1\r\nOK\r\n")
	b.ask(t, "send shared:m 1 id\r\nx\r\nbegin\r\nprepare t\r\ncommit t\r\n", "SENT #3\r\nOK\r\nPREPARED #4\r\nCOMMITTED #5\r\n")
	a.ask(t, "send shared:m 1 id\r\nx\r\nabort t\r\n", "SENT #1\r\nOK\r\n")
	root := db.as(t, "root")
	root.ask(t, "abort t\r\nlock shared:l 600000\r\n", "COMMITTED #5\r\nLOCKED 6 600000 0\r\n")

	// Neither waiter takes the other's place.
	a.send(t, "lock shared:l 600000 600000 id\r\n")
	b.send(t, "lock shared:l 600000 600000 id\r\n")
	testutil.Eventually(t, "two waiters", func() bool {
		held, _ := db.Locks(t.Context(), "")
		return held[0].Waiters == 2
	})
}
