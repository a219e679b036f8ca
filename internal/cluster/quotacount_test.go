package cluster_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/storage/quota"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

var quotaFiles = []string{
	"a: 40K\nb: 300K\n* 1024K\n",
	"a: 400K\nb: 20K\n* 1024K\n",
	"a: 40K\nb:1 100K\nb:2 10K\n* 1024K\n",
	"b: 300K\nc 100K\n",
	"* 500K\n",
}

// quotaScript returns random requests. Their TTLs and leases are either a second or longer than the test.
func quotaScript(random *rand.Rand) (script string) {
	name := func() string { return fmt.Sprintf("%c:%d", 'a'+random.IntN(4), random.IntN(25)) }
	ttl := func() int { return []int{0, 0, 1, 9000}[random.IntN(4)] }
	lease := func() int { return []int{1000, 3_000_000}[random.IntN(2)] }
	value := func() string {
		n := random.IntN(2 << random.IntN(15))
		return fmt.Sprint(n, "\n", strings.Repeat("9", n))
	}
	write := func(verb string) string { return fmt.Sprintf("%s %s 0 %d %s", verb, name(), ttl(), value()) }
	changes := func() string { return "begin\n" + write("set") + "\n" + write("set") + "\n" + write("set") + "\n" }
	requests := []func() string{
		func() string { return write("set") },
		func() string { return write("add") },
		func() string { return write("append") },
		func() string { return "delete " + name() },
		func() string { return "incr " + name() + " 999" },
		func() string { return fmt.Sprint("touch ", name(), " ", ttl()) },
		func() string { return fmt.Sprint("mg ", name(), " N", ttl()) },
		func() string { return "md " + name() + " I T9000" },
		func() string { return "exch " + name() + " " + name() },
		func() string { return changes() + "commit" },
		func() string { return changes() + "delete " + name() + "\ncommit" },
		func() string { return "send " + name() + " " + value() },
		func() string { return "recv " + name() },
		func() string { return fmt.Sprint("take ", name(), " ", lease()) },
		func() string { return fmt.Sprint("lock ", name(), " ", lease()) },
		func() string { return fmt.Sprint("lockall 2 ", name(), " ", name(), " ", lease()) },
		func() string { return "purge locks prefix " + name() },
	}
	for range 40 {
		script += requests[random.IntN(len(requests))]() + "\n"
	}
	return script
}

// A quotaCount is the part of a quota.Usage that follows from the data.
type quotaCount struct {
	quota.Quota
	counted                    bool
	permanent, expiring, locks int64
}

func quotaCounts(m *clustertest.Member) (counts []quotaCount) {
	for _, u := range m.Counters().Quotas {
		counts = append(counts, quotaCount{u.Quota, u.Counted, u.Permanent, u.Expiring, u.Locks})
	}
	return counts
}

// recount scans the items of m. It takes the quotas and the sizes of locks from the leader.
func recount(m, leader *clustertest.Member) (counts []quotaCount) {
	for _, c := range quotaCounts(leader) {
		counts = append(counts, quotaCount{Quota: c.Quota, counted: true, locks: c.locks})
	}
	add := func(key []byte, it *store.Item, size int) {
		i := slices.IndexFunc(counts, func(c quotaCount) bool { return strings.HasPrefix(string(key), c.Prefix) })
		if i < 0 {
			i = slices.IndexFunc(counts, func(c quotaCount) bool { return c.Prefix == quota.Others })
		}
		switch {
		case i < 0:
		case it.Expiry == store.Never:
			counts[i].permanent += int64(size)
		default:
			counts[i].expiring += int64(size)
		}
	}
	m.WithTable(func(table *store.Table) {
		for bucket := range store.Buckets {
			table.Scan(bucket, 0, add)
		}
	})
	return counts
}

// countAfresh makes m discard its counters.
func countAfresh(m *clustertest.Member) {
	var quotas []quota.Quota
	for _, c := range quotaCounts(m) {
		quotas = append(quotas, c.Quota)
	}
	m.WithTable(func(table *store.Table) {
		table.SetQuotas(nil)
		table.SetQuotas(quotas)
	})
}

// matchFile reports whether counts have exactly the quotas of one of the quotaFiles.
func matchFile(counts []quotaCount, file string) bool {
	isMissing := func(c quotaCount) bool { return !strings.Contains(file, fmt.Sprintf("%s %dK\n", c.Prefix, c.Size>>10)) }
	return len(counts) == strings.Count(file, "\n") && !slices.ContainsFunc(counts, isMissing)
}

// wantRecount waits until the counters of every node match, because expired items count until they are swept.
func wantRecount(t *testing.T, c *clustertest.Cluster, file string) {
	t.Helper()
	for _, m := range c.Members {
		testutil.Retry(t, func() error {
			got, want := quotaCounts(m), recount(m, c.LeaderOf(m.Shard))
			if slices.Equal(got, want) && matchFile(got, file) {
				return nil
			}
			time.Sleep(time.Second) // a recount is expensive
			return fmt.Errorf("%s of shard %d counts\n%+v, want\n%+v for %q", m.Peer, m.Shard, got, want, file)
		})
	}
}

func TestQuotaCountersMatchARecount(t *testing.T) {
	testutil.SoakOnly(t)
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		random := rand.New(rand.NewPCG(testutil.Seed(t), 0))
		file := quotaFiles[0]
		quotas, reload := loadQuotas(t, file)
		c.Adjust = func(config *weensydb.Config) {
			config.Memory, config.MaxItemSize = 16<<20, 2<<20
			config.Evict, config.Quotas = weensydb.EvictExpiring, quotas
		}
		c.StartSharded(1, 3)
		change := func() {
			file = quotaFiles[random.IntN(len(quotaFiles))]
			reload(file)
		}
		events := quotaEvents(t, c, change)
		allReplies := ""
		run := func(e quotaEvent) {
			t.Log("event:", e.name)
			var clients sync.WaitGroup
			var replies [3]string
			for i := range replies {
				m, script := c.Members[random.IntN(len(c.Members))], quotaScript(random)
				clients.Go(func() { replies[i] = replyOf(m, script) }) // any outcome is allowed
			}
			time.Sleep(time.Duration(random.IntN(50)) * time.Millisecond)
			e.run()
			clients.Wait()
			allReplies += strings.Join(replies[:], "")
			c.AwaitBalance()
			wantRecount(t, c, file)
		}
		addShard := quotaEvent{"slots move", func() { c.AddShard(1, 3) }}
		for round := range testutil.Size(1, 1, 10) {
			for i, next := range random.Perm(len(events)) {
				if round == 0 && i == 2 {
					run(addShard)
				}
				run(events[next])
			}
		}
		run(quotaEvent{"slots move back", func() {
			c.RemoveShard(1)
			c.Members = c.Members[:3]
		}})
		for _, word := range []string{"STORED", "DELETED", "TOUCHED", "COMMITTED", "SENT", "LOCKED"} {
			if !strings.Contains(allReplies, "\n"+word) {
				t.Errorf("no request was answered with %s", word)
			}
		}
		countAfresh(c.Follower())
		wantRecount(t, c, file)

		replyOf(c.Leader(), "purge locks all\npurge mailboxes all\nflush_all\n")
		wantRecount(t, c, file)
		for _, u := range c.Leader().Counters().Quotas {
			if u.Used() != 0 {
				t.Errorf("an empty database counts %+v", u)
			}
		}
	})
}

type quotaEvent struct {
	name string
	run  func()
}

// quotaEvents returns what happens beside the requests. reload changes the quota file.
func quotaEvents(t *testing.T, c *clustertest.Cluster, reload func()) []quotaEvent {
	flood := func() {
		leader := c.Leader()
		before := evictions(leader)
		testutil.Eventually(t, "items are evicted", func() bool {
			tag := c.KeyOn(0, "tag")
			fill(leader, fmt.Sprintf("b:{%s}%d-", tag, leader.Status().Position), 100, 9000)
			return evictions(leader) > before
		})
	}
	return []quotaEvent{
		{"reload", reload},
		{"expiry", func() { time.Sleep(3 * time.Second) }},
		{"flush", func() { replyOf(c.Follower(), "flush_all\n") }},
		{"delayed flush", func() { replyOf(c.Follower(), "flush_all 1\n") }},
		{"deletion by prefix", func() { replyOf(c.Follower(), "delete_prefix b:\n") }},
		{"fresh count", func() { countAfresh(c.Follower()) }},
		{"eviction of any item", func() {
			check(t, c.Leader().Admin().SetEviction(t.Context(), store.EvictAny))
			flood()
			check(t, c.Leader().Admin().SetEviction(t.Context(), store.EvictExpiring))
		}},
		{"silent partition of the leader", func() {
			old, key := c.Leader(), c.KeyOn(0, "a:")
			before := old.Status().Undos + old.Status().Rebuilds
			c.Net.Isolate(old.Host)
			replyOf(old, "set "+key+"lost 0 9000 1\nx\n")
			reload()
			testutil.Eventually(t, "another node leads", func() bool { return c.Leader() != old })
			c.Net.Heal()
			testutil.Eventually(t, "the write is discarded", func() bool { return old.Status().Undos+old.Status().Rebuilds > before })
		}},
		{"snapshot for a follower", func() {
			m := c.Follower()
			m.PowerOff()
			reload()
			for range 3 {
				flood()
				replyOf(c.Leader(), "snapshot\n")
			}
			m.Start()
			testutil.Eventually(t, "a snapshot is installed", func() bool { return m.Status().SnapshotsReceived > 0 })
		}},
	}
}
