package simulated

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/wire"
)

// besiege returns when c has overloaded the database, and keeps it so until it is stopped.
func (c *crowd) besiege() (stop func()) {
	stop = c.during(func(ctx context.Context) {
		for ctx.Err() == nil {
			c.send(2*slowCapacity, 1)
		}
		c.running.Wait()
	})
	time.Sleep(5 * time.Second)
	if _, last := c.results(); last.IsZero() {
		c.t.Fatal("the crowd causes no overload")
	}
	return stop
}

// runBesieged runs steps on an overloaded single node, and through the follower of an overloaded cluster.
func runBesieged(t *testing.T, name string, steps func(s script, m *clustertest.Member, stop func())) {
	runScript(t, name+" on a single node", func(s script) {
		m := s.slowSingle()
		steps(s, m, s.newCrowd(textSetters(m)...).besiege())
	})
	runScript(t, name+" through a follower", func(s script) {
		s.Start(3)
		s.slowDisks()
		steps(s, s.Follower(), s.newCrowd(textSetters(s.Leader())...).besiege())
	})
}

// staggered calls f for so many keys, each in its own goroutine and a little later, and waits for all.
func staggered(keys int, f func(key string)) {
	var running sync.WaitGroup
	for i := range keys {
		running.Go(func() { f(fmt.Sprint("key", i)) })
		time.Sleep(70 * time.Millisecond)
	}
	running.Wait()
}

func (s script) wantLine(conn textConn, want string) {
	s.t.Helper()
	if got := conn.line(); !strings.HasPrefix(got, want) {
		s.t.Errorf("got %q, want %q", got, want)
	}
}

// valueOf returns the value of a key, or "".
func (s script) valueOf(m *clustertest.Member, key string) string {
	conn := s.dial(m)
	conn.send("get " + key + "\n")
	if conn.line() == "END" {
		return ""
	}
	return conn.line()
}

func TestOverloadKeepsOrder(t *testing.T) {
	t.Parallel()
	// The first client has given up without closing its connection.
	runBesieged(t, "a successor", func(s script, m *clustertest.Member, _ func()) {
		successors := []struct{ requests, last string }{
			{setRequest("KEY", "new"), "STORED"},
			{setRequest("otherKEY", "") + setRequest("KEY", "new"), "STORED"},
			{"begin\n" + setRequest("KEY", "new") + "commit\n", "STORED"},
		}
		for i, successor := range successors {
			staggered(10, func(key string) {
				key = fmt.Sprint(key, "-", i)
				first, second := s.dial(m), s.dial(m)
				first.send(setRequest(key, "old"))
				time.Sleep(100 * time.Millisecond)
				second.send(strings.ReplaceAll(successor.requests, "KEY", key) + "mn\n")
				for line := ""; line != "MN" && line != "EOF"; {
					line = second.line()
				}
				s.wantLine(first, "STORED")
				if got := s.valueOf(m, key); got != "new" {
					s.t.Errorf("%q: the value is %q", successor.requests, got)
				}
			})
		}
	})
}

func TestOverloadRefusesOnlyNewWrites(t *testing.T) {
	testutil.SoakOnly(t) // see TestOverload
	t.Parallel()
	runBesieged(t, "kept", func(s script, m *clustertest.Member, _ func()) {
		const late = 100 * time.Millisecond
		large := strings.Repeat("v", 0x1000)
		quietBinarySet := "\x80\x11\x00\x06\x08\x00\x00\x00\x00\x00\x10\x0e" + strings.Repeat("\x00", 20) + "KEY" + large
		for i, c := range []struct {
			requests string
			pause    time.Duration
		}{
			{setRequest("KEY", "v"), 0},
			{setRequest("KEY", "v"), late},
			{quietSet("KEY", large), late},
			{"ms KEY 4096 q\n" + large + "\n", late},
			{quietBinarySet, late},
			{setRequest("KEY", large) + "version\n", late},
			{"nowait\n" + setRequest("KEY", large), late},
		} {
			staggered(10, func(key string) {
				key = fmt.Sprint(key, "-", i)
				conn := s.dial(m)
				conn.send(strings.ReplaceAll(c.requests, "KEY", key))
				time.Sleep(c.pause)
				conn.closeWrite()
				for conn.line() != "EOF" {
				}
				if s.valueOf(m, key) == "" {
					s.t.Errorf("%.40q was lost", c.requests)
				}
			})
		}
	})
	runBesieged(t, "refused", func(s script, m *clustertest.Member, stop func()) {
		value := strings.Repeat("v", backend.MinRefused)
		defer s.newCrowd(textSetters(m)...).besiege()()
		s.fillWith(m, "key", 20, func() string { return "old" })
		var replies sync.Map
		staggered(20, func(key string) {
			conn, began := s.dial(m), time.Now()
			conn.send(setRequest(key, value))
			reply := conn.line()
			if waited := time.Since(began); reply != "STORED" && waited > 10*time.Millisecond {
				s.t.Errorf("got %q after %v, want it at once", reply, waited)
			}
			replies.Store(key, reply)
		})
		stop()
		refused := 0
		for key, reply := range replies.Range {
			switch got := s.valueOf(m, key.(string)); {
			case reply == wire.ErrOverloaded && got == "old":
				refused++
			case reply != "STORED" || got != value:
				s.t.Errorf("got %q, and the value is %.10q", reply, got)
			}
		}
		if refused == 0 {
			s.t.Error("no write was refused")
		}
	})
}

// within checks that f takes at most so much virtual time.
func (s script) within(limit time.Duration, what string, f func()) {
	s.t.Helper()
	began := time.Now()
	f()
	took := time.Since(began)
	if s.t.Logf("%s took %v", what, took); took > limit {
		s.t.Errorf("want at most %v", limit)
	}
}

func TestOverloadStarvesNobody(t *testing.T) {
	t.Parallel()
	runBesieged(t, "an import", func(s script, m *clustertest.Member, _ func()) {
		s.within(30*time.Second, "the import", func() { s.fill(m, "import", 200, 100) })
	})
	runScript(t, "shards", func(s script) {
		s.StartSharded(2, 1)
		s.fill(s.Leader(), "item", 100, 1000)
		s.slowDisks()
		m, a, b := s.LeaderOf(1), s.KeyOn(0, "a"), s.KeyOn(1, "b")
		c := s.newCrowd(textSetters(m)...)
		c.key = func(n int) string { return fmt.Sprint("{", b, "}", n) }
		defer c.besiege()()
		s.within(time.Second, "writing to the idle shard", func() {
			for range 50 {
				s.ask(m, setRequest(a, "v"), "STORED", 1)
				time.Sleep(5 * time.Millisecond)
			}
		})
		s.within(10*time.Second, "five transactions", func() {
			s.ask(m, strings.Repeat("begin\n"+setRequest(a, "v")+setRequest(b, "v")+"commit\n", 5), "COMMITTED", 5)
		})
	})
	runScript(t, "a move", func(s script) {
		s.StartSharded(1, 1)
		s.fill(s.Leader(), "item", 100, 1000)
		s.slowDisks()
		defer s.newCrowd(textSetters(s.Leader())...).besiege()()
		s.AddShard(1, 1)
		s.within(time.Minute, "the move", func() { s.AwaitBalance() })
	})
	runScript(t, "a transfer", func(s script) {
		s.Start(3)
		s.slowDisks()
		defer s.newCrowd(textSetters(s.Members...)...).besiege()()
		s.within(2*time.Second, "the transfer", func() { s.lead(s.Follower()) })
	})
}

func TestImportStarvesNobody(t *testing.T) {
	testutil.SoakOnly(t) // see TestOverloadStarvesNobody
	t.Parallel()
	run := func(s script, importer, others *clustertest.Member, size int) {
		for _, m := range s.Members {
			m.SetDiskRate(2 * slowRate)
		}
		defer s.during(func(context.Context) { s.fill(importer, "import", 3_000_000/size, size) })()
		c := s.newCrowd(textSetters(others)...)
		c.value, c.attempts = c.value[:2000], 1
		share := c.send(10, 10) / 10
		if s.t.Logf("%.0f%% of the other sets were answered in time", 100*share); share < 0.8 {
			s.t.Error("want at least 80%")
		}
	}
	for _, size := range []int{200, 10_000, 100_000} {
		runScript(t, fmt.Sprint("single node with values of ", size), func(s script) {
			m := s.slowSingle()
			run(s, m, m, size)
		})
	}
	runScript(t, "leader", func(s script) {
		s.Start(3)
		run(s, s.Leader(), s.Follower(), 10_000)
	})
	runScript(t, "follower", func(s script) {
		s.Start(3)
		run(s, s.Follower(), s.Follower(), 10_000)
	})
}

// Clients that wait for their replies get no error, and nearly all of the capacity.
func TestPatientPipelinesKeepTheirThroughput(t *testing.T) {
	testutil.SoakOnly(t) // see TestOverload
	t.Parallel()
	const rate, clients, count, size = 1 << 20, 4, 200, 10_000
	run := func(s script, m *clustertest.Member, share float64) {
		ideal := clients * count * size * time.Second / rate
		s.within(time.Duration(float64(ideal)/share), "the load", func() {
			var running sync.WaitGroup
			for i := range clients {
				running.Go(func() { s.fill(m, fmt.Sprint(i, "-"), count, size) })
			}
			running.Wait()
		})
	}
	runScript(t, "slow disk", func(s script) {
		m := s.Add()
		m.StartSingle()
		m.SetExactSyncTime(50 * time.Millisecond)
		m.SetDiskRate(rate)
		run(s, m, 0.75)
	})
	for _, role := range []string{"leader", "follower"} {
		runSlowScript(t, "distant nodes through the "+role, role == "follower", func(s script) {
			s.Start(3)
			s.Net.SetDistance(150 * time.Millisecond)
			for _, m := range s.Members {
				m.Host.Throttle(2*rate, 0)
			}
			if role == "leader" {
				run(s, s.Leader(), 0.75)
			} else {
				run(s, s.Follower(), 0.15) // each client has only a few values in flight
			}
		})
	}
}
