package simulated

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/wire"
)

// A disturbance is one fault, during which each node has an application.
type disturbance struct {
	script
	rng          *rand.Rand
	applications map[*clustertest.Member]*application
	stops        map[*clustertest.Member]func()
	crashed      bool
}

// TestWriteOrder checks at every surviving node that writes keep their order, and that quiet ones are not lost.
// The seeds alternate between a single server, three nodes, and two shards.
func TestWriteOrder(t *testing.T) {
	t.Parallel()
	for i := range seedCount(3) {
		seed := *firstSeed + i
		faults := orderFaults[:[]int{3, len(orderFaults) - 1, len(orderFaults)}[seed%3]]
		for _, fault := range faults {
			t.Run(fmt.Sprint(seed, " ", fault.name), func(t *testing.T) {
				if *seeds == 0 && !slices.Contains(sampleOrderFaults[seed%3], fault.name) {
					testutil.SoakOnly(t)
				}
				clustertest.SimulateSeed(t, seed, func(t *testing.T, c *clustertest.Cluster) {
					d := &disturbance{script: script{c, t}, rng: rand.New(rand.NewPCG(seed, 0))}
					d.start(int(seed % 3))
					d.run(fault.cause)
				})
			})
		}
	}
}

// sampleOrderFaults are the faults of a plain run with a single server, three nodes, and two shards.
var sampleOrderFaults = [3][]string{{"full log"}, {"stop", "silent leader"}, {"transfer"}}

// The first three apply to a single server, and the last only to shards.
var orderFaults = []struct {
	name  string
	cause func(*disturbance)
}{
	{"stall", func(d *disturbance) { d.stall(0) }},
	{"full log", func(d *disturbance) { d.stall(20) }},
	{"overload", func(d *disturbance) {
		for _, m := range d.Members {
			m.SetDiskRate(10 * slowRate)
			defer m.SetDiskRate(0)
		}
		c := d.newCrowd(textSetters(d.Members...)...)
		c.value = strings.Repeat(c.value, 10)
		c.send(3*slowCapacity, 2)
	}},
	{"transfer", (*disturbance).transfer},
	{"transfer with a full log", func(d *disturbance) { d.stall(20); d.transfer() }},
	{"stop", (*disturbance).stopLeader},
	{"stop with a full log", func(d *disturbance) { d.stall(20); d.stopLeader() }},
	{"election", func(d *disturbance) {
		leader := d.LeaderOf(0)
		d.stops[leader]()
		delete(d.applications, leader)
		d.crashed = true
		leader.Kill()
		d.LeaderOf(0)
	}},
	{"silent leader", func(d *disturbance) {
		d.crashed = true
		d.isolateLeader(0)
		d.Net.Heal()
	}},
	{"move", func(d *disturbance) { d.AddShard(2, 3); d.AwaitBalance() }},
}

func (d *disturbance) start(shards int) {
	d.Adjust = func(config *weensydb.Config) { config.Memory = 512 << 20 }
	if shards == 0 {
		d.Add().StartSingle()
		return
	}
	d.Start(3)
	if shards == 2 {
		d.EnableShards()
		d.AddShard(1, 3)
		d.AwaitBalance()
	}
	d.awaitReady(d.Members...)
}

func (d *disturbance) run(fault func(*disturbance)) {
	d.applications, d.stops = map[*clustertest.Member]*application{}, map[*clustertest.Member]func(){}
	for i, m := range d.Members {
		m.SetSyncTime(20 * time.Millisecond) // so that writes overlap
		d.applications[m] = d.newApplication(m, fmt.Sprint("node", i+1), fork(d.rng))
		d.stops[m] = d.during(d.applications[m].run)
	}
	time.Sleep(100*time.Millisecond + time.Duration(d.rng.Int64N(int64(entryGap))))
	fault(d)
	time.Sleep(600 * time.Millisecond)
	for _, stop := range d.stops {
		stop()
	}
	time.Sleep(6 * time.Second) // no write waits longer for a leader
	for m, a := range d.applications {
		// A crash leaves the outcome of a write unknown if the log has its mark, but not its answer.
		missing := a.check()
		if len(missing) > 0 && (!d.crashed || len(missing) > min(d.droppedWrites(m), 2)) {
			d.t.Errorf("%s: lost the quiet writes %v", a.name, missing)
		}
	}
}

// stall begins one slow fsync on all disks, and sends so many large values meanwhile. It returns before its end.
func (d *disturbance) stall(values int) {
	for _, m := range d.Members {
		m.SetExactSyncTime(600 * time.Millisecond)
		defer m.SetSyncTime(20 * time.Millisecond)
	}
	time.Sleep(50 * time.Millisecond)
	for i := range values {
		conn := d.dial(d.Members[i%len(d.Members)])
		conn.send(setRequest(fmt.Sprint("large", i), strings.Repeat("v", 900_000)))
		time.Sleep(entryGap / 2)
	}
	time.Sleep(200 * time.Millisecond)
}

func (d *disturbance) transfer() { d.lead(d.FollowerOf(0)) }

func (d *disturbance) stopLeader() {
	leader := d.LeaderOf(0)
	d.stops[leader]()
	leader.Stop()
	leader.Start()
}

// fillLog stalls all disks for two seconds, and returns when the log of m takes no further large write.
func (s script) fillLog(m *clustertest.Member) {
	for _, member := range s.Members {
		member.SetExactSyncTime(2 * time.Second)
		defer member.SetExactSyncTime(time.Millisecond)
	}
	values := 12
	if m.Node == nil { // its log is smaller, and more waiters would leave no buffers to read later writes
		values = 3
	}
	for i := range values {
		s.sendAndClose(m, setRequest(fmt.Sprint("large", i), strings.Repeat("v", 600_000)))
	}
}

// runOnEachRole runs steps on a single server and a follower, and in the soak also on a leader.
func runOnEachRole(t *testing.T, name string, steps func(s script, m, leader *clustertest.Member)) {
	runScript(t, name+" on a single node", func(s script) {
		m := s.Add()
		m.StartSingle()
		steps(s, m, m)
	})
	runSlowScript(t, name+" on the leader", false, func(s script) { steps(s, s.Start(3).Leader(), s.Leader()) })
	runScript(t, name+" through a follower", func(s script) { steps(s, s.Start(3).Follower(), s.Leader()) })
}

func runInCluster(t *testing.T, name string, steps func(s script, m, leader *clustertest.Member)) {
	runScript(t, name+" on the leader", func(s script) { steps(s, s.Start(3).Leader(), s.Leader()) })
	runScript(t, name+" through a follower", func(s script) { steps(s, s.Start(3).Follower(), s.Leader()) })
}

func TestOrderAtFullLog(t *testing.T) {
	testutil.SoakOnly(t) // see TestWriteOrder
	t.Parallel()
	large := strings.Repeat("o", 700_000)
	runInCluster(t, "a cancelled call", func(s script, m, leader *clustertest.Member) {
		put := s.rpcSetters(m)[0]
		s.fillLog(leader)
		s.sendAndClose(m, quietSet("key0", "earlier"))
		staggered(2, func(key string) {
			ctx, cancel := context.WithTimeout(s.t.Context(), 100*time.Millisecond)
			defer cancel()
			if put(ctx, key, "call") == nil {
				s.t.Error("the call has not waited")
			}
			conn := s.dial(m)
			conn.send("append " + key + " 0 0 1\n+\n")
			s.wantLine(conn, "STORED")
			s.wantValue(m, key, "call+")
		})
	})
	runScript(t, "a small write passes a large one on a link", func(s script) {
		s.Net.SetWindow(32 << 10)
		m := s.Start(3).Follower()
		m.Host.Throttle(2<<20, 0)
		s.sendAndClose(m, quietSet("k", large))
		s.ask(m, "delete k\n", "DELETED", 1)
	})
	runOnEachRole(t, "a flush", func(s script, m, leader *clustertest.Member) {
		s.fillLog(leader)
		s.sendAndClose(m, quietSet("before", large))
		s.sendAndClose(m, "flush_all noreply\n")
		s.ask(m, setRequest("after", "v"), "STORED", 1)
		time.Sleep(3 * time.Second)
		s.wantValue(m, "before", "")
		s.wantValue(m, "after", "v")
	})
	runOnEachRole(t, "bulk deletes of closed connections", func(s script, m, leader *clustertest.Member) {
		s.fill(m, "key", 8, 1)
		s.fillLog(leader)
		staggered(8, func(key string) { s.sendAndClose(m, "delete_prefix "+key+" noreply\n") })
		time.Sleep(5 * time.Second)
		staggered(8, func(key string) { s.wantValue(m, key, "") })
	})
	runScript(t, "a held key in a window for two shards", func(s script) {
		m := s.StartSharded(2, 1).LeaderOf(0)
		held, other := s.KeyOn(1, "held"), s.KeyOn(0, "other")
		s.ask(m, "begin\n"+setRequest(held, "v")+"prepare p\n", "PREPARED", 1)
		s.dial(m).send(setRequest(held, "w") + setRequest(other, "w") + setRequest("{"+held+"}free", "w"))
		time.Sleep(entryGap)
		s.within(time.Second, "a write to a free key", func() { s.ask(m, setRequest("{"+held+"}free", "x"), "STORED", 1) })
	})
	runOnEachRole(t, "a write behind a miss", func(s script, m, leader *clustertest.Member) {
		s.fillLog(leader)
		s.dial(m).send("delete other\n" + quietSet("k", "old"))
		time.Sleep(entryGap)
		s.ask(m, "delete k\n", "DELETED", 1)
	})
	runOnEachRole(t, "a client that does not read", func(s script, m, leader *clustertest.Member) {
		s.fill(m, "item", 1, 20_000)
		stalled := s.dial(m)
		stalled.send(strings.Repeat("get item0\n", 209)) // one more reply exceeds the 4 MiB of the connection
		time.Sleep(time.Second)
		s.fillLog(leader)
		s.sendAndClose(m, quietSet("k", large))
		stalled.send("get item0\n" + setRequest("k", "stalled"))
		time.Sleep(entryGap)
		s.within(5*time.Second, "a later write", func() { s.ask(m, setRequest("k", "new"), "STORED", 1) })
	})
	runOnEachRole(t, "a held key", func(s script, m, _ *clustertest.Member) {
		s.ask(m, "begin\n"+setRequest("key", "v")+"prepare p\n", "PREPARED", 1)
		s.within(31*time.Second, "the timeouts", func() {
			staggered(5, func(string) { s.ask(m, setRequest("key", "w"), wire.ErrHeld, 1) })
		})
	})
}
