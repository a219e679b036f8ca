package cluster_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/wire"
)

// loadQuotas returns quotas, and a function that replaces them.
func loadQuotas(t *testing.T, text string) (quotas *weensydb.Quotas, reload func(text string)) {
	file := testutil.TempFile(t, text)
	quotas, err := weensydb.LoadQuotas(file)
	check(t, err)
	return quotas, func(text string) {
		check(t, os.WriteFile(file, []byte(text), 0o600))
		check(t, quotas.Reload())
	}
}

func wantInReply(t *testing.T, m *clustertest.Member, script, want string) {
	t.Helper()
	if got := replyOf(m, script); !strings.Contains(got, lines(want)) {
		t.Errorf("%.80q at %s: got %.900q, want %q", script, m.Peer, got, want)
	}
}

func TestOnlyTheLeadersQuotasApply(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		strict, generous, without := c.Add(), c.Add(), c.Add()
		strict.Config.Quotas, _ = loadQuotas(t, "a 100K\n")
		generous.Config.Quotas, _ = loadQuotas(t, "a 200K\n")
		strict.Init()
		c.StartMembers(3)
		wantWarning(t, without, "the quotas of "+generous.Peer+" differ from those of "+strict.Peer)
		wantWarning(t, without, without.Peer+" has no quotas")
		for i, leader := range c.Members {
			lead(t, leader)
			if refused := fill(c.Follower(), "a", 15, 0); refused != 10-5*i {
				t.Errorf("leader %d has refused %d writes", i, refused)
			}
		}
		strict.Stop()
		strict.Start() // with three times its quota
		lead(t, strict)
		wantInReply(t, without, "set a 0 0 1\nx\nset b 0 0 1\nx\ndelete a14\n", wire.ErrNoMemory+"\nSTORED\nDELETED\n")

		c.Net.Isolate(generous.Host)
		testutil.Eventually(t, "it has no leader", func() bool { return generous.Status().Leader == 0 })
		wantInReply(t, generous, "stats quotas\n", "STAT 1:prefix a\nSTAT 1:size 204800\n")
	})
}

func TestQuotasAcrossShards(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		quotas, reload := loadQuotas(t, "a 10M\n")
		c.Adjust = func(config *weensydb.Config) { config.Quotas = quotas }
		first := c.StartSharded(1, 1).Leader()
		fill(first, "a", 30, 0)
		reload("a 1K\n")
		second := c.AddShard(1, 1)[0]
		if warnings := fmt.Sprint(c.AwaitBalance().Warnings); strings.Contains(warnings, "quota") {
			t.Errorf("the warnings are %s", warnings)
		}
		wantInReply(t, first, "stats\n", "curr_items 30\n")

		full, free := c.KeyOn(1, "a-"), c.KeyOn(0, "b")
		wantInReply(t, first, "set "+full+" 0 0 1\nx\n", wire.ErrNoMemory)
		time.Sleep(5 * time.Second) // virtual; shards ask each other for their health
		wantCauses(t, first, "critical quota_full shard 1, node 1; warning quota_low shard 0, node 1")
		wantInReply(t, first, "stats health\n", `This applies to "a".`)
		for _, m := range c.Members {
			script := fmt.Sprintf("begin\nset %s 0 0 1\nx\nset %s 0 0 1\nx\ncommit\nget %[1]s\n", free, full)
			wantInReply(t, m, script, wire.ErrNoMemory+"\nEND\n")
			wantInReply(t, m, "send a 1\nx\nlock a 1000\nsend b 1\nx\n", wire.ErrNoMemory+"\n"+wire.ErrNoMemory+"\nSENT")
		}

		second.Stop()
		second.Config.Quotas = nil
		second.Start()
		c.AwaitBalance()
		wantWarning(t, first, second.Peer+" has no quotas")
		c.RemoveShard(1)
		wantInReply(t, first, "stats\n", "curr_items 30\n")
	})
}
