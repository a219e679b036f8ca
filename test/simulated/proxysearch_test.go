//go:build integration

package simulated

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/linear"
)

// A proxyRun is two proxies with their users, under random events.
type proxyRun struct {
	script
	*trace
	rng      *rand.Rand
	counts   *counts
	history  *proxyHistory
	shards   int // 0 for a single server
	syncTime time.Duration
	sidecars []*sidecar

	stopSingle func()

	numbers   atomic.Int64
	busyUntil atomic.Int64 // users do not pause before this time of the trace
	strict    atomic.Bool  // no request may fail
}

const (
	patientUsers, impatientUsers = 6, 3
	thinkTime                    = 200 * time.Millisecond
)

// A proxyEvent ends with all nodes running, and with a working network.
type proxyEvent struct {
	name      string
	minShards int
	happen    func(r *proxyRun, victim *clustertest.Member)
}

// TestProxyHidesRestarts allows no closed client, no error and no lost write.
func TestProxyHidesRestarts(t *testing.T) {
	searchProxies(t, 3, func(r *proxyRun) {
		r.strict.Store(true)
		for i := range max(3, len(r.Members)) {
			r.cause(plannedRestart, r.Members[i%len(r.Members)])
		}
		for shard := range r.shards {
			r.cause(plannedTransfer, r.FollowerOf(shard))
		}
		r.cause(plannedReload, r.Members[0])
		if r.shards > 1 {
			r.cause(plannedMove, r.Members[0])
		}
		if r.Format != 0 {
			r.cause(plannedUpgrade, r.Members[0])
		}
	})
}

// TestProxyUnderFaults allows closed clients, and the loss of those quiet writes that a proxy has counted.
func TestProxyUnderFaults(t *testing.T) {
	searchProxies(t, 6, func(r *proxyRun) {
		for range 5 {
			r.causeOneOf(pick(r.rng, proxyFaults, proxyFaults, stampFaults))
		}
	})
}

// causeOneOf causes a random event. Its victim is the leader of a shard two times out of three.
func (r *proxyRun) causeOneOf(events []proxyEvent) {
	event, victim := pick(r.rng, events...), pick(r.rng, r.Members...)
	for r.shards < event.minShards {
		event = pick(r.rng, events...)
	}
	if r.shards > 0 && r.rng.IntN(3) > 0 {
		victim = r.LeaderOf(victim.Shard)
	}
	r.cause(event, victim)
}

var plannedRestart = proxyEvent{"restart", 0, func(r *proxyRun, m *clustertest.Member) {
	if r.shards == 0 {
		r.stopSingle()
		time.Sleep(3 * time.Second)
		r.stopSingle = m.StartSingle()
		return
	}
	m.Stop()
	time.Sleep(upTo(r.rng, time.Second))
	m.Start()
}}

var plannedTransfer = proxyEvent{"transfer", 1, func(r *proxyRun, m *clustertest.Member) { r.lead(m) }}

var plannedReload = proxyEvent{"reload of the proxies", 0, func(r *proxyRun, _ *clustertest.Member) {
	for _, p := range r.sidecars {
		p.SetTarget(p.target)
	}
}}

var plannedMove = proxyEvent{"move", 2, func(r *proxyRun, _ *clustertest.Member) {
	r.AddShard(r.shards, 3)
	r.AwaitBalance()
}}

var plannedUpgrade = proxyEvent{"upgrade", 1, func(r *proxyRun, _ *clustertest.Member) { r.upgradeAll() }}

var proxyFaults = []proxyEvent{
	plannedRestart,
	plannedReload,
	{"SIGKILL", 0, func(r *proxyRun, m *clustertest.Member) {
		m.Kill()
		r.linger()
		r.start(m)
	}},
	{"power failure", 0, func(r *proxyRun, m *clustertest.Member) {
		m.PowerOff()
		r.linger()
		r.start(m)
	}},
	{"power failure of the shard", 1, func(r *proxyRun, m *clustertest.Member) {
		for _, other := range r.Members {
			if other.Shard == m.Shard {
				other.PowerOff()
				defer other.Start()
			}
		}
		r.linger()
	}},
	{"silence", 0, func(r *proxyRun, m *clustertest.Member) {
		r.Net.Isolate(m.Host)
		r.linger()
	}},
	{"partition from the other nodes", 1, func(r *proxyRun, m *clustertest.Member) {
		for _, other := range r.Members {
			r.separate(m.Host, other.Host)
		}
		r.linger()
	}},
	{"loss of its packets to another shard", 2, func(r *proxyRun, m *clustertest.Member) {
		for _, other := range r.Members {
			if other.Shard != m.Shard {
				r.Net.Cut(m.Host, other.Host)
			}
		}
		r.linger()
	}},
	{"loss of a proxy's requests", 0, func(r *proxyRun, m *clustertest.Member) {
		r.Net.Cut(pick(r.rng, r.sidecars...).host, m.Host)
		r.linger()
	}},
	{"loss of the replies to a proxy", 0, func(r *proxyRun, m *clustertest.Member) {
		r.Net.Cut(m.Host, pick(r.rng, r.sidecars...).host)
		r.linger()
		m.Host.Reset(0.5)
	}},
	{"connection resets", 0, func(r *proxyRun, m *clustertest.Member) {
		for range 3 {
			m.Host.Reset(0.5)
			time.Sleep(upTo(r.rng, 200*time.Millisecond))
		}
	}},
	{"slow disk", 0, func(r *proxyRun, m *clustertest.Member) {
		m.SetSyncTime(pick(r.rng, 100*time.Millisecond, time.Second))
		r.linger()
		m.SetSyncTime(r.syncTime)
	}},
	{"starvation", 0, func(r *proxyRun, m *clustertest.Member) {
		m.Host.Starve(pick(r.rng, 200*time.Millisecond, 2*time.Second))
		r.linger()
		m.Host.Starve(0)
	}},
}

func (r *proxyRun) start(m *clustertest.Member) {
	if r.shards == 0 {
		r.stopSingle = m.StartSingle()
	} else {
		m.Start()
	}
}

// linger waits for the end of a fault. Some outlast the timeout of the proxies, unless no request may fail.
func (r *proxyRun) linger() {
	if r.strict.Load() {
		time.Sleep(upTo(r.rng, pick(r.rng, time.Second, 4*time.Second)))
		return
	}
	time.Sleep(upTo(r.rng, pick(r.rng, time.Second, 4*time.Second, 4*time.Second, 15*time.Second)))
}

// cause lets an event happen while requests are in flight, and waits for the nodes to recover.
func (r *proxyRun) cause(event proxyEvent, victim *clustertest.Member) {
	time.Sleep(upTo(r.rng, time.Second))
	r.busyUntil.Store(int64(r.now() + thinkTime))
	time.Sleep(thinkTime/2 + upTo(r.rng, thinkTime/2))
	r.note(victim.Host.IP.String(), "*** %s", event.name)
	r.counts.add(event.name, 1)
	event.happen(r, victim)
	r.note("world", "*** REPAIR")
	r.Net.Heal()
	if r.shards > 0 {
		r.awaitReady(r.Members...)
	}
}

// searchProxies runs a scenario with the usual users. The clusters of odd seeds begin in a format without stamps.
func searchProxies(t *testing.T, few uint64, scenario func(*proxyRun)) {
	searchShapes(t, few, func(r *proxyRun, seed uint64) {
		if r.shards > 0 && seed%2 == 1 {
			r.Format = int(withLease)
		}
		r.startNodes(largeMemory)
		r.startSidecars()
		r.runUsers(scenario)
	})
}

// searchShapes calls run for each seed. The seeds alternate between a single server, three nodes, and two shards.
func searchShapes(t *testing.T, few uint64, run func(r *proxyRun, seed uint64)) {
	t.Parallel()
	var total counts
	for i := range seedCount(few) {
		seed := *firstSeed + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := &proxyRun{trace: &trace{results: map[string]string{}}, counts: &total, shards: int(seed % 3)}
			r.rng, r.history = rand.New(rand.NewPCG(seed, 3)), &proxyHistory{sharded: r.shards > 1}
			t.Run("run", func(t *testing.T) { // a failure in the bubble ends only this subtest
				clustertest.SimulateSeed(t, seed, func(t *testing.T, c *clustertest.Cluster) {
					r.script, r.began = script{c, t}, time.Now()
					run(r, seed)
				})
			})
			if err := r.history.check(); err != nil { // the checker's time limit needs real time
				t.Error(err)
			}
			if t.Failed() {
				t.Logf("trace of seed %d:\n%v", seed, r.trace)
			}
		})
	}
	t.Log(&total)
}

func neverSilent() bool { return false }

func (r *proxyRun) startNodes(memory int64) {
	r.Net.SetLatency(pick(r.rng, 100*time.Microsecond, time.Millisecond))
	r.LeaseReads = r.rng.IntN(2) == 0
	r.Adjust = func(config *weensydb.Config) {
		config.Memory, config.MaxConns = memory, 2000
		config.Logger = r.logger(r.t, config.Memcache[0], neverSilent)
	}
	switch r.shards {
	case 0:
		r.stopSingle = r.Add().StartSingle()
	case 1:
		r.Start(3)
	default:
		r.StartSharded(r.shards, 3)
		r.AwaitVoters(3 * r.shards)
	}
	r.syncTime = pick(r.rng, 2*time.Millisecond, 5*time.Millisecond)
	for _, m := range r.Members {
		m.SetSyncTime(r.syncTime)
	}
}

// startSidecars starts two proxies. In some runs, the second knows only two nodes, which are followers at first.
func (r *proxyRun) startSidecars() {
	known := r.Members
	for i := range 2 {
		logger := r.logger(r.t, fmt.Sprint("proxy", i), neverSilent)
		r.sidecars = append(r.sidecars, r.startSidecar(r.Net.NewHost(), logger, known...))
		if r.shards > 0 && r.rng.IntN(2) == 0 {
			known = r.without(r.LeaderOf(0))[:2]
		}
	}
}

func (r *proxyRun) runUsers(scenario func(*proxyRun)) {
	var users []*proxyUser
	var stops []func()
	for i := range patientUsers + impatientUsers {
		u := r.newUser(i)
		r.ask(u.sidecar.address, setRequest(u.counter().KeyName(), "0"), "STORED", 1)
		users, stops = append(users, u), append(stops, r.during(u.run))
	}
	writer := pick(r.rng, r.sidecars...)
	a := r.newApplication(writer.address, "ordered", fork(r.rng))
	a.proxied = true
	bulk := r.newBulkUser(pick(r.rng, r.sidecars...))
	stops = append(stops, r.during(a.run), r.during(bulk.run))

	scenario(r)
	time.Sleep(time.Second)
	for _, stop := range stops {
		stop()
	}
	time.Sleep(2 * proxyTimeout) // for held and late writes

	mayLose := writer.Counters().LostWrites.Load()
	if r.strict.Swap(true) {
		mayLose = 0
	}
	if missing := a.check(); uint64(len(missing)) > mayLose {
		r.t.Errorf("lost the quiet writes %v, of which %d are excused", missing, mayLose)
	}
	bulk.round(0)
	for _, u := range users {
		u.timeout = longTimeout
		u.checkCounter(u.execute(u.counter())[0])
	}
	for i, g := range r.history.groups {
		users[i%len(users)].readGroup(g)
	}
	r.counts.add("virtual seconds", int(r.now().Seconds()))
}

func (r *proxyRun) busy() bool { return r.now() < time.Duration(r.busyUntil.Load()) }

func (r *proxyRun) connect(p *sidecar) textConn {
	conn, err := dialText(context.Background(), p.address)
	if err != nil {
		panic(err) // no fault affects the link to a proxy
	}
	return conn
}

// judge returns the outcome of a request, which is abandoned if the proxy has closed the connection. It is unknown if
// the user has.
func (r *proxyRun) judge(user, request string, err error, impatient bool) (o outcome) {
	r.noteResult(user, request, err)
	defer func() { r.counts.add(fmt.Sprint("requests: ", o), 1) }()
	timedOut := errors.Is(err, os.ErrDeadlineExceeded)
	switch {
	case err == nil:
		return answered
	case timedOut && impatient:
		return unknown
	case timedOut, errors.Is(err, linear.ErrUnexpected), r.strict.Load():
		r.t.Errorf("%v: %s: %s has failed: %v", r.now(), user, request, err)
		return unknown
	case errors.Is(err, errRefusal):
		return refused
	}
	return abandoned
}
