package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cluster/admin"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/wire"
)

func TestEveryNodeReportsAFullMailbox(t *testing.T) {
	testutil.SoakOnly(t) // see TestDisplaysOfAnOutage
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		first := c.StartSharded(1, 3).Leader()
		other := c.AddShard(1, 3)[0]
		c.AwaitBalance()
		wantEverywhere := func(severity string, leader *clustertest.Member) {
			t.Helper()
			time.Sleep(10 * time.Second) // virtual; shards ask each other for their health
			want := ""
			if severity != "" {
				want = fmt.Sprintf("%s mailbox_full shard 0, node %d", severity, leader.Status().ID)
			}
			for _, m := range c.Members {
				wantCauses(t, m, want)
				if surveyed := m.Counters().Mailboxes != nil; surveyed != (m.Status().Role == admin.Leader) {
					t.Errorf("%s has a survey: %v", m.Peer, surveyed)
				}
			}
		}

		sent, send := 0, "send jobs 100000\n"+strings.Repeat("x", 100_000)+"\n"
		for strings.HasPrefix(replyOf(other, send), "SENT") {
			sent++
		}
		wantInReply(t, other, "begin\n"+send+"commit\n", wire.ErrMailboxFull)
		wantInReply(t, other, "stats\n", "mailbox_refusals 2\n")
		wantEverywhere("critical", first)
		wantInReply(t, other, "stats health\n", `The fullest is "jobs".`)

		next := c.Members[1]
		if next == first {
			next = c.Members[0]
		}
		lead(t, next)
		wantEverywhere("warning", next)
		if age := next.Counters().Mailboxes.MaxAge; age < 19_000 {
			t.Errorf("after 20 idle seconds, the age is %d ms", age)
		}

		for range sent / 2 {
			wantInReply(t, other, "recv jobs\n", "MESSAGE jobs")
		}
		wantEverywhere("", next)
	})
}

func TestMessagesCountAsUsedMemoryOnEveryNode(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		leader := c.Start(3).Leader()
		measure := func(m *clustertest.Member) (used, free int64) {
			t.Helper()
			reply := replyOf(m, "stats setup\n") // an archive records it
			if _, err := fmt.Sscanf(reply, "STAT used_bytes %d", &used); err != nil {
				t.Fatalf("%q: %v", reply, err)
			}
			return used, m.Counters().Table.Free
		}
		const size = 500_000
		for _, m := range []*clustertest.Member{leader, c.Follower()} {
			usedBefore, freeBefore := measure(m)
			wantInReply(t, m, fmt.Sprintf("send jobs %d\n%s\n", size, strings.Repeat("x", size)), "SENT")
			time.Sleep(time.Second) // virtual; the followers apply it
			used, free := measure(m)
			if used-usedBefore < size || freeBefore-free < size {
				t.Errorf("on the %v, a message of %d bytes has added %d to used_bytes and taken %d of the free memory",
					m.Status().Role, size, used-usedBefore, freeBefore-free)
			}
		}
	})
}
