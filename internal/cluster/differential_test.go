package cluster_test

import (
	"io"
	"math/rand/v2"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clustertest"
)

// sendPipeline sends a script that ends with quit, and returns all replies. Until calm is closed, it
// spreads the script over time, so that a change of leader meets requests in flight.
func sendPipeline(t *testing.T, addr, script string, calm <-chan struct{}) string {
	c, err := network.Default.Dial(t.Context(), addr)
	if err != nil {
		t.Error(err)
		return ""
	}
	var writer sync.WaitGroup
	defer writer.Wait()
	defer c.Close()
	c.SetDeadline(time.Now().Add(testutil.Timeout))
	writer.Go(func() {
		for rest := script; rest != ""; {
			n := min(len(rest), 1+len(script)/128)
			if _, err := io.WriteString(c, rest[:n]); err != nil {
				return // the replies show why
			}
			rest = rest[n:]
			select {
			case <-calm:
			case <-time.After(2 * time.Millisecond):
			}
		}
	})
	replies, err := io.ReadAll(c)
	if err != nil {
		t.Errorf("after %d bytes of replies: %v", len(replies), err)
	}
	return string(replies)
}

// elapsed matches the times in replies that come from a monotonic clock.
var elapsed = regexp.MustCompile(`(LOCKED \d+ |LOCK \S+ \d+ |RENEWED )[\d ]+`)

func wantSameReplies(t *testing.T, what, got, want string) {
	t.Helper()
	timeless := func(replies string) string {
		all := strings.SplitAfter(replies, "\n")
		for i, line := range all {
			if strings.HasPrefix(line, "LOCK") || strings.HasPrefix(line, "RENEWED") {
				all[i] = elapsed.ReplaceAllString(line, "$1")
			}
		}
		return strings.Join(all, "")
	}
	if got, want = timeless(got), timeless(want); got == want && want != "" {
		return
	}
	at := 0
	for at < min(len(got), len(want)) && got[at] == want[at] {
		at++
	}
	t.Fatalf("%s: the replies differ at byte %d of %d, after %q:\ngot  %.200q\nwant %.200q", what, at, len(want), want[max(0, at-200):at], got[at:], want[at:])
}

func TestRandomPipelinesGetTheRepliesOfASingleNode(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	t.Run("EventLoops", func(t *testing.T) { // they serve only real sockets
		t.Parallel()
		c := clustertest.New(t, nil)
		c.ElectionTimeout = clustertest.Calm
		comparePipelines(t, c, 1, 64<<20, false)
	})
	t.Run("PrefixAndLittleMemory", func(t *testing.T) {
		testutil.SoakOnly(t)
		simulate(t, func(t *testing.T, c *clustertest.Cluster) { comparePipelines(t, c, 2, 16<<20, true) })
	})
}

func comparePipelines(t *testing.T, c *clustertest.Cluster, stream uint64, memory int64, login bool) {
	g, start := &generator{Rand: rand.New(rand.NewPCG(testutil.Seed(t), stream)), login: login}, time.Now()
	users := authtest.File(t, "ann secret read,write app:")
	c.TrustAnyClock = true // it stands still
	c.Adjust = func(config *weensydb.Config) {
		config.Memory, config.Now = memory, func() time.Time { return start }
		if login {
			var err error
			config.Security, err = weensydb.LoadSecurity(weensydb.SecurityFiles{AuthFile: users})
			check(t, err)
		}
	}
	single := startSingle(t, c)
	c.Start(3)
	always := make(chan struct{})
	close(always)

	leader := 0
	lead(t, c.Members[leader])
	for round := range testutil.Size(5, 20, 200) {
		dialect, m := []string{"text", "binary", "text", "weensy"}[round%4], c.Members[(leader+1+g.IntN(2))%3]
		reference, addr := single.Memcache[0], m.Config.Memcache[0]
		if round%5 == 4 { // its sessions begin on the engine, and continue through the router
			m = c.Members[leader]
			addr = m.Config.Memcache[0]
		}
		if dialect == "weensy" {
			reference, addr = single.Weensy[0], m.Config.Weensy[0]
		}
		script := g.pipeline(dialect, 300)
		want := sendPipeline(t, reference, script, always)
		g.learn(want)

		calm, got := make(chan struct{}), make(chan string, 1)
		go func() { got <- sendPipeline(t, addr, script, calm) }()
		if m == c.Members[leader] || !g.oneIn(3) {
			leader = (leader + 1 + g.IntN(2)) % 3
			lead(t, c.Members[leader])
		}
		close(calm)
		wantSameReplies(t, dialect, <-got, want)

		// A change of leader would cut a dump off.
		dump := g.greeting() + g.pick("keys prefix app:", "keys all", "lru_crawler metadump all", "lru_crawler mgdump all", "stats cachedump 1 0") + "\r\nquit\r\n"
		sorted := func(addr string) string { return sortedLines(sendPipeline(t, addr, dump, always)) }
		wantSameReplies(t, dump, sorted(c.Members[(leader+1)%3].Config.Memcache[0]), sorted(single.Memcache[0]))
		if g.oneIn(4) {
			leader = (leader + 1) % 3
			lead(t, c.Members[leader])
		}
	}

	for _, m := range c.Members {
		const idlePerThread = 64 << 10 // an event loop keeps one buffer for each direction
		budget, idle := m.ServerConfig().Buffers, int64(m.ServerConfig().Threads)*idlePerThread
		testutil.Eventually(t, "the node holds only the buffers of its loops", func() bool { return budget.Used() <= idle })
		check(t, m.Abandon()) // the last node would wait for a successor
		if budget.Used() != 0 {
			t.Errorf("%d bytes of buffers are charged after the node has stopped", budget.Used())
		}
	}
}

// sortedLines is unordered for any kind of dump.
func sortedLines(replies string) string { return unordered(replies + "KEY ") }
