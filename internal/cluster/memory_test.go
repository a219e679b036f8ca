package cluster_test

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

func bufferBytes(m *clustertest.Member) int64 { return m.ServerConfig().Gate.Budget.Used() }

// wantIdleBudgets checks that nothing stays charged on any running node.
func wantIdleBudgets(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	for _, m := range c.Members {
		testutil.Eventually(t, "the budget is idle", func() bool { return m.Node == nil || bufferBytes(m) == 0 })
	}
}

// narrowWatch starts a watch that stalls after a few kilobytes, until it is read.
func narrowWatch(t *testing.T, c *clustertest.Cluster, m *clustertest.Member, prefix string) *bufio.Reader {
	c.Net.SetWindow(16 << 10)
	defer c.Net.SetWindow(4 << 20)
	conn, err := c.Net.NewHost().Start().Dial(t.Context(), m.Config.Memcache[0])
	check(t, err)
	t.Cleanup(func() { conn.Close() })
	io.WriteString(conn, "watch prefix "+prefix+"\r\n")
	watch := bufio.NewReader(conn)
	_, err = watch.ReadString('\n')
	check(t, err)
	return watch
}

// wantPut reads a watch up to the end of its next event, which must store value.
func wantPut(t *testing.T, watch *bufio.Reader, value string) {
	t.Helper()
	line := "PROGRESS"
	for strings.HasPrefix(line, "PROGRESS") || strings.HasPrefix(line, "EVENT") {
		line, _ = watch.ReadString('\n')
	}
	got := make([]byte, len(value)+2)
	if _, err := io.ReadFull(watch, got); err != nil || string(got) != value+"\r\n" {
		t.Fatalf("after %q: %.20q, %v; want %.20q", line, got, err, value)
	}
}

// Stalled watchers of different prefixes share one copy of an event. Their next ones are stubs, which they
// load from the log of the next leader.
func TestStalledWatchersShareAnEvent(t *testing.T) {
	testutil.SoakOnly(t) // see TestStalledWatchersReturnTheirReadAhead
	for _, shards := range []int{0, 2} {
		t.Run(fmt.Sprint(shards, " shards"), func(t *testing.T) {
			simulate(t, func(t *testing.T, c *clustertest.Cluster) {
				// An event must be much larger than the optional read-ahead of a watch, which depends on timing.
				const size, watchers = 500_000, 4
				c.LogLimit = 64 << 20
				key := "config:application"
				var through *clustertest.Member
				if shards == 0 {
					through = c.Start(3).Follower()
				} else {
					c.StartSharded(1, 1)
					c.AddShard(1, 3)
					c.AwaitBalance()
					through, key = c.LeaderOf(0), c.KeyOn(1, key)
				}
				writer := dialMember(t, through)
				var watches []*bufio.Reader
				for i := range watchers {
					watches = append(watches, narrowWatch(t, c, through, key[:1+i]))
				}
				values := []string{strings.Repeat("a", size), strings.Repeat("b", size), strings.Repeat("c", 10_000)}
				for _, value := range values {
					set(t, writer, key, value)
				}
				time.Sleep(3 * time.Second)
				if used := bufferBytes(through); used < size || used >= watchers*size {
					t.Errorf("%d bytes are charged for an event of %d", used, size)
				}
				c.LeaderOf(shards / 2).Stop()
				for _, watch := range watches {
					for _, value := range values {
						wantPut(t, watch, value)
					}
				}
			})
		})
	}
}

// The first attempt of each listing has too small an allowance.
func TestLargeListingsThroughAnotherNode(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		const keys = 600
		c.StartSharded(2, 1)
		script := "begin\n"
		for i := range keys {
			script += fmt.Sprintf("get %0200d\n", i)
		}
		replyOf(c.LeaderOf(0), script+"prepare t\n")
		if n := strings.Count(replyOf(c.LeaderOf(1), "prepared\n"), "HELD t "); n != keys {
			t.Errorf("%d keys are listed, want %d", n, keys)
		}
		wantIdleBudgets(t, c)
	})
}

// Each prepare would keep the keys from all other clients, only to find that the reply does not fit.
func TestCrossShardReadPreparesNothingBeforeItHasMemory(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(2, 1)
		through, small, large := c.LeaderOf(0), c.KeyOn(0, "k"), c.KeyOn(1, "k")
		set(t, dialMember(t, through), large, strings.Repeat("v", 500_000))
		time.Sleep(10 * time.Second) // for the balancer
		budget := through.ServerConfig().Gate.Budget
		budget.Force(2 * budget.Limit())
		position := func() uint64 { return c.LeaderOf(1).Counters().Log.Position }
		before := position()
		replies := make(chan string, 1)
		go func() { replies <- replyOf(through, "begin\nget "+small+" "+large+"\ncommit\n") }()
		if time.Sleep(time.Second); budget.Waiters() != 1 || position() != before {
			t.Errorf("%d requests wait for memory, and the participant has gone from position %d to %d", budget.Waiters(), before, position())
		}
		budget.Refund(2 * budget.Limit())
		if reply := <-replies; len(reply) < 500_000 || !strings.Contains(reply, "COMMITTED") {
			t.Errorf("the reply has %d bytes: %.80q", len(reply), reply)
		}
	})
}

func TestWatchOutlastsTheOutageOfAStubsShard(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 64 << 20
		c.StartSharded(2, 1)
		through, owner, key := c.LeaderOf(0), c.LeaderOf(1), c.KeyOn(1, "k")
		watch, values := narrowWatch(t, c, through, "k"), []string{strings.Repeat("a", 100_000), strings.Repeat("b", 100_000)}
		for _, value := range values {
			set(t, dialMember(t, through), key, value)
		}
		time.Sleep(time.Second)
		owner.Stop()
		wantPut(t, watch, values[0])
		for range 2 {
			if line, err := watch.ReadString('\n'); !strings.HasPrefix(line, "PROGRESS") {
				t.Fatalf("during the outage: %.40q, %v", line, err)
			}
		}
		owner.Start()
		wantPut(t, watch, values[1])
	})
}

func TestStalledWatchersReturnTheirReadAhead(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		const watchers, outputBuffer = 20, 32 << 10
		c.LogLimit = 64 << 20
		through := c.Start(3).Follower()
		for range watchers {
			narrowWatch(t, c, through, "k")
		}
		replyOf(c.Leader(), strings.Repeat("set k 0 0 3000 noreply\n"+strings.Repeat("v", 3000)+"\n", 60))
		time.Sleep(3 * time.Second)
		halfShare := through.ServerConfig().Gate.Budget.Limit() / 16
		if used := bufferBytes(through); used > halfShare+watchers*outputBuffer {
			t.Errorf("%d bytes are charged", used)
		}
	})
}

func TestBurstOfLargeMessagesReachesWaitersInOrder(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		const waiters, size = 12, 500_000
		c.LogLimit = 64 << 20
		c.StartSharded(2, 1)
		var replies [waiters]chan string
		script := ""
		for i := range replies {
			replies[i] = make(chan string, 1)
			go func() { replies[i] <- replyOf(c.LeaderOf(1), "recv box 10000\n") }()
			time.Sleep(10 * time.Millisecond)
			script += fmt.Sprintf("send box %d\n%s\n", size, strings.Repeat(string(rune('a'+i)), size))
		}
		replyOf(c.LeaderOf(0), script)
		for i := range replies {
			if reply := <-replies[i]; strings.Count(reply, string(rune('a'+i))) < size {
				t.Errorf("waiter %d got %.60q", i, reply)
			}
		}
	})
}

// Without optional memory, the output is far smaller than a page.
func TestRoutedListingsProceedWhenMemoryIsScarce(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		const names = 200
		c.StartSharded(2, 1)
		through, script := c.LeaderOf(1), ""
		for i := range names {
			script += fmt.Sprintf("set %0200d 0 0 0\n\nlock %0200[1]d 100000\n", i)
		}
		replyOf(through, script)
		budget := through.ServerConfig().Gate.Budget
		budget.Force(budget.Limit() * 2 / 3)
		for request, word := range map[string]string{"keys all\n": "KEY ", "locks\n": "LOCK "} {
			if n := strings.Count(replyOf(through, request), word); n != names {
				t.Errorf("%q lists %d names, want %d", request, n, names)
			}
		}
	})
}
