//go:build linux

package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"weensydb/bench/slow"
	"weensydb/load"
)

// A bottleneck limits the sets of a cluster. It applies to every node.
type bottleneck struct {
	name     string
	topology topology
	size     int // of a value
	callers  int // that saturate it
	rpc      bool

	// One of these is set.
	link int   // bits per second
	disk int64 // bytes per second
	duty slow.Duty
}

var bottlenecks = []bottleneck{
	{name: "links-10k", topology: threeVoters, size: 10_000, callers: 8, link: 2e6},
	{name: "links-100k", topology: threeVoters, size: 100_000, callers: 8, link: 20e6},
	{name: "disks", topology: threeVoters, size: 10_000, callers: 12, disk: 250e3},
	{name: "single-disk", topology: oneNode, size: 10_000, callers: 12, disk: 250e3},
	{name: "shard-links", topology: twoShards, size: 10_000, callers: 16, link: 2e6},
	{name: "rpc-links", topology: threeVoters, size: 10_000, callers: 8, link: 2e6, rpc: true},
	{name: "cpu", topology: threeVoters, size: 100, callers: 128, duty: slow.Duty{Run: 8 * time.Millisecond, Pause: 52 * time.Millisecond}},
}

const (
	normalLoad = 0.5 // of the capacity
	burstLoad  = 2
	attempts   = 3
	probeRate  = 3 // gets per second, and as many renewals
	probeKey   = "small"
)

var overloadSuite = suite{
	rows: namesOf(bottlenecks, func(n bottleneck) string { return n.name }),
	legend: func(b *benchmark) string {
		return fmt.Sprintf("Independent clients send sets at %g%% of the capacity, at %d%% for %v, and at %[1]g%% again, with %[4]d attempts of %v. "+
			"Service is normal when %d%% of the sets of %v succeed within %[5]v.",
			100*normalLoad, 100*burstLoad, b.burstLength(), attempts, clientTimeout, steadyPercent, b.window())
	},
	columns: []string{"Bottleneck", "Server", "Capacity, sets/s", "Served in the burst, share of the capacity", "Gets served",
		"Renewals served", "Normal after, s"},
	trials: func(row string, _ []string, all []contender) []trial {
		n := bottleneckNamed(row)
		if n.rpc { // etcd's clients use gRPC in every row
			all = withoutEtcd(all)
		}
		return trial{Row: row, Topology: n.topology, Alone: n.duty.Run > 0}.forEach(all)
	},
	measure: (*benchmark).measureOverload,
}

func bottleneckNamed(name string) bottleneck {
	return bottlenecks[slices.IndexFunc(bottlenecks, func(n bottleneck) bool { return n.name == name })]
}

func withoutEtcd(all []contender) []contender {
	return slices.DeleteFunc(slices.Clone(all), func(c contender) bool { return c.Etcd })
}

func (b *benchmark) burstLength() time.Duration { return 2 * b.window() }

func (b *benchmark) measureOverload(ctx context.Context, t trial) (lines [][]string, err error) {
	n := bottleneckNamed(t.Row)
	if n.disk > 0 {
		b.giveDisks(func(dir string) (*slow.Disk, error) { return slow.MountLimitedWrites(dir, n.disk) })
	}
	s, err := b.deploy(ctx, t)
	defer s.processes().stop(&err)
	if err != nil {
		return nil, err
	}
	newCrowd := func(size int) *crowd {
		return &crowd{dial: dialerOf(s, n.rpc), nodes: s.processes().nodes, data: dataSet{b.data.keys, size}, attempts: attempts}
	}
	writers, readers, holders := newCrowd(n.size), newCrowd(0), newCrowd(0)
	get, renew, err := prepareProbes(ctx, holders)
	if err != nil {
		return nil, err
	}
	if err := b.constrict(n, s.processes()); err != nil {
		return nil, err
	}
	cells := []string{n.name, t.Contenders[0].Name}
	capacity, err := b.capacityOf(ctx, writers, n.callers)
	if err != nil {
		fmt.Fprintln(b.progress, "measuring the capacity:", err)
		return [][]string{append(cells, "errors at full load", "", "", "", "")}, s.processes().checkRunning()
	}
	cells = append(cells, load.Number(capacity, 1))

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	start := time.Now()
	sets := writers.send(ctx, start, (*caller).set, normalLoad*capacity)
	gets := readers.send(ctx, start, get, probeRate)
	renewals := holders.send(ctx, start, renew, probeRate)
	if !sets.awaitSteady(0, b.window(), controlLimit).steady {
		return [][]string{append(cells, "not steady before the burst"+sets.caveat(), "", "", "")}, s.processes().checkRunning()
	}
	from := sets.now()
	sets.setRate(burstLoad * capacity)
	time.Sleep(b.burstLength())
	sets.setRate(normalLoad * capacity)
	to := sets.now()
	recovery := sets.awaitSteady(to, b.window(), b.limit)

	cells = append(cells, fmt.Sprintf("%.0f%%", 100*sets.history().goodput(from, to)/capacity))
	for _, probes := range []*stream{gets, renewals} {
		h := probes.await(func(h history) bool {
			return !slices.ContainsFunc(h.between(from, to), func(o outcome) bool { return o.end == 0 })
		})
		cells = append(cells, summarize(h.between(from, to)))
	}
	return [][]string{append(cells, recovery.show(b.limit)+sets.caveat())}, s.processes().checkRunning()
}

// constrict applies a bottleneck of the links or the CPUs. That of a disk exists from the start.
func (b *benchmark) constrict(n bottleneck, g *group) error {
	if n.duty.Run > 0 {
		return b.starve(g, g.nodes, n.duty)
	}
	if n.link == 0 {
		return nil
	}
	return concurrently(len(g.nodes), func(i int) error { return b.throttle(g.nodes[i], n.link) })
}

// prepareProbes stores a small value and acquires a lock, and returns the operations that read and renew them.
func prepareProbes(ctx context.Context, clients *crowd) (get, renew operation, err error) {
	var token uint64
	err = clients.attempt(ctx, func(c *caller, ctx context.Context) (err error) {
		if token, err = c.conn.(holder).acquire(ctx); err != nil {
			return err
		}
		return c.conn.set(ctx, probeKey, make([]byte, 100))
	}, replyPatience)
	get = func(c *caller, ctx context.Context) error {
		_, err := c.conn.get(ctx, probeKey)
		return err
	}
	renew = func(c *caller, ctx context.Context) error { return c.conn.(holder).renew(ctx, token) }
	return get, renew, err
}

// capacityOf returns the sets per second that a number of clients achieve without a pause or a short timeout.
func (b *benchmark) capacityOf(ctx context.Context, clients *crowd, callers int) (float64, error) {
	set := func(_ *caller, ctx context.Context) error { return clients.attempt(ctx, (*caller).set, replyPatience) }
	p := &pool{callers: make([]*caller, callers)} // set takes a client of the crowd instead
	saturate(ctx, p, set, b.window()/5)           // opens the connections
	capacity, _, err := saturate(ctx, p, set, b.window())
	return capacity, err
}
