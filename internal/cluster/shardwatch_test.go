package cluster_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/wire"
)

// A counterCopy follows keys whose values count from 1, and fails the test at a gap or a repetition.
type counterCopy struct {
	prefix string

	mu      sync.Mutex
	counts  map[string]int
	flushes int
}

func copyCounters(t *testing.T, m *clustertest.Member, prefix string, options ...client.WatchOption) *counterCopy {
	c, cl := &counterCopy{prefix: prefix, counts: map[string]int{}}, dialMember(t, m)
	started, begin := context.WithCancel(t.Context())
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		defer begin()
		for event, err := range cl.Watch(t.Context(), prefix, options...) { // it checks the order of positions
			if begin(); err == nil {
				err = c.apply(event)
			}
			if err != nil && t.Context().Err() == nil {
				t.Errorf("the watch of %q: %v", prefix, err)
				return
			}
		}
	})
	<-started.Done()
	return c
}

func (c *counterCopy) apply(event client.Event) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, change := range event.Changes {
		if change.Kind == client.Flushed {
			c.flushes++
			clear(c.counts)
			continue
		}
		it := change.Item
		if c.counts[it.Key]++; string(it.Value) != strconv.Itoa(c.counts[it.Key]) || it.CAS != event.Position {
			return fmt.Errorf("change %d of its key, at %d, is %+v", c.counts[it.Key], event.Position, change)
		}
	}
	return nil
}

func (c *counterCopy) await(t *testing.T, all map[string]int, flushes int) {
	t.Helper()
	want := maps.Clone(all)
	maps.DeleteFunc(want, func(key string, _ int) bool { return !strings.HasPrefix(key, c.prefix) })
	testutil.Retry(t, func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if !maps.Equal(c.counts, want) || c.flushes != flushes {
			return fmt.Errorf("the watcher of %q has %v after %d flushes, want %v after %d", c.prefix, c.counts, c.flushes, want, flushes)
		}
		return nil
	})
}

// keepDoing repeats step in the background until stop is called, and at least once.
func keepDoing(t *testing.T, step func() error) (stop func()) {
	var stopped atomic.Bool
	var running sync.WaitGroup
	running.Go(func() {
		for more := true; more; more = !stopped.Load() {
			if err := step(); err != nil {
				t.Error(err)
				return
			}
			time.Sleep(5 * time.Millisecond)
		}
	})
	stop = func() {
		stopped.Store(true)
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// beginReply sends a request, and reads only the first line of its reply.
func beginReply(t *testing.T, m *clustertest.Member, request string) (first string, rest *bufio.Reader) {
	t.Helper()
	_, rest = awaitReply(t, m, request+"\r\n")
	first, err := rest.ReadString('\n')
	check(t, err)
	return strings.TrimSpace(first), rest
}

func TestWatchesFollowGrowthAndShrinking(t *testing.T) {
	testutil.SoakOnly(t) // see TestStreamsOverTwoShards
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(1)
		first, counts := c.Leader(), map[string]int{}
		cl, prefixes := dialMember(t, first), []string{"", "{a}", "{b}", "{c}", "{d}", "{e}", "{f}", "dsm/g/", "dsm/h/"}
		origin := positionOf(t, cl)
		var copies []*counterCopy
		watchAll := func(m *clustertest.Member, options ...client.WatchOption) {
			for _, prefix := range prefixes {
				copies = append(copies, copyCounters(t, m, prefix, options...))
			}
		}
		count := func() (err error) {
			for _, prefix := range prefixes {
				counts[prefix+"k"]++
				err = errors.Join(err, cl.Set(context.Background(), prefix+"k", []byte(strconv.Itoa(counts[prefix+"k"]))))
			}
			return err
		}
		awaitAll := func(flushes int) {
			for _, w := range copies {
				w.await(t, counts, flushes)
			}
		}
		watchAll(first)
		stop := keepDoing(t, count)
		c.EnableShards()
		second := c.AddShard(1, 1)[0]
		c.AddShard(2, 1)
		c.AwaitBalance()
		stop()
		if got := converse(t, second.Config.Memcache[0], "flush_all\r\n"); got != "OK\r\n" {
			t.Fatal(got)
		}
		clear(counts)
		check(t, count())
		watchAll(second, client.After(origin))
		awaitAll(1)

		stop = keepDoing(t, count)
		c.RemoveShard(2)
		stop()
		check(t, count())
		awaitAll(1)
		for _, cursor := range []uint64{origin, 1 << 47} {
			for _, prefix := range []string{"k", "{a}"} {
				if got, _ := beginReply(t, second, strings.TrimSpace(string(wire.Memcache.AppendWatch(nil, prefix, false, &cursor)))); got != wire.ErrCompacted {
					t.Errorf("a watch of %s after %d: %s", prefix, cursor, got)
				}
			}
		}
		if position, err := cl.Position(t.Context()); err != nil || position >= 1<<47 {
			t.Errorf("the position is %d (%v)", position, err)
		}
	})
}

func TestMergedWatchFollowsLeaders(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(1, 1)
		members := c.AddShard(1, 3)
		c.AwaitVoters(4)
		c.AwaitBalance()
		copies := []*counterCopy{copyCounters(t, c.Leader(), ""), copyCounters(t, members[0], "")}
		cl, counts := dialMember(t, c.Leader()), map[string]int{}
		for i := 1; i <= 3; i++ {
			lead(t, members[i%3])
			for id := range 2 {
				key := c.KeyOn(id, "k")
				counts[key] = i
				check(t, cl.Set(t.Context(), key, []byte(strconv.Itoa(i))))
				for _, w := range copies {
					w.await(t, counts, 0)
				}
			}
		}
	})
}

func TestStreamsWithAnUnavailableShard(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(1)
		c.EnableShards()
		lost, m := c.Leader(), c.AddShard(1, 1)[0]
		c.AwaitBalance()
		key, addr := c.KeyOn(1, "k"), m.Config.Memcache[0]
		merged, identity := copyCounters(t, m, ""), converse(t, lost.Config.Memcache[0], "identity\r\n")
		lost.Stop()

		single, counts := copyCounters(t, m, key, client.ExactKey()), map[string]int{key: 1}
		set(t, dialMember(t, m), key, "1")
		single.await(t, counts, 0)
		failure := wire.ErrShard + "\r\n"
		for request, want := range map[string]string{
			"position\nmn\n": failure + "MN", "watch all\nmn\n": failure + "MN", "backup\nmn\n": failure + "MN", "snapshot\nmn\n": failure + "MN",
			"locks\nmn\n": failure + "MN", "keys all\n": failure, "stats\n": "curr_items 1\r\n", "identity\n": identity,
		} {
			if got := converse(t, addr, lines(request)); !strings.Contains(got, want) {
				t.Errorf("%q: got %q, want %q", request, got, want)
			}
		}
		merged.await(t, nil, 0)
		lost.Start()
		merged.await(t, counts, 0)
	})
}
