//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"weensydb/bench/rival"
	"weensydb/bench/slow"
	"weensydb/internal/clients/load"
)

// A bottleneck limits the requests of a cluster. It applies to every node.
type bottleneck struct {
	name     string
	topology topology
	size     int // of a value
	callers  int // that saturate it
	rpc, tls bool
	shared   int  // connections that all clients share; 0: each has its own
	hotKey   bool // all requests have the same key
	gets     bool // through the followers, instead of sets

	// One of these is set.
	link int     // bits per second
	disk int64   // bytes per second
	cpu  float64 // cores
}

var bottlenecks = []bottleneck{
	{name: "links-10k", topology: threeVoters, size: 10_000, callers: 8, link: 2e6},
	{name: "links-100k", topology: threeVoters, size: 100_000, callers: 8, link: 20e6},
	{name: "disks", topology: threeVoters, size: 10_000, callers: 12, disk: 250e3},
	{name: "single-disk", topology: oneNode, size: 10_000, callers: 12, disk: 250e3},
	{name: "shard-links", topology: twoShards, size: 10_000, callers: 16, link: 2e6},
	{name: "rpc-links", topology: threeVoters, size: 10_000, callers: 8, link: 2e6, rpc: true},
	{name: "hot-key", topology: oneNode, size: 10_000, callers: 12, disk: 250e3, hotKey: true},
	{name: "follower-gets", topology: threeVoters, size: 10_000, callers: 8, link: 2e6, gets: true},
	{name: "single-cpu", topology: oneNode, size: 100, callers: 128, cpu: 0.05},
	{name: "tls-cpu", topology: oneNode, size: 100, callers: 128, cpu: 0.05, tls: true},
	{name: "rpc-cpu", topology: oneNode, size: 100, callers: 32, cpu: 0.05, rpc: true},
	{name: "streams-cpu", topology: oneNode, size: 100, callers: 128, cpu: 0.1, rpc: true, shared: 4},
	{name: "cpu", topology: threeVoters, size: 100, callers: 128, cpu: 0.05},
}

// excludes reports whether a row does not apply to a server.
func (n bottleneck) excludes(c contender) bool {
	switch {
	case c.Etcd:
		return n.rpc || n.tls // its clients use gRPC in every row
	case c.Rival:
		return n.rpc || n.topology != oneNode || n.disk > 0 && c.Name == memcached
	}
	return false
}

const (
	normalLoad = 0.5 // of the capacity
	burstLoad  = 2
	attempts   = 3
	probeRate  = 3                  // gets per second, and as many renewals
	probeKey   = "small-value-0000" // of keySize bytes
	readKeys   = 100                // of a row with gets
)

var overloadSuite = suite{
	rows:   namesOf(bottlenecks, func(n bottleneck) string { return n.name }),
	rivals: []string{"memcached", "valkey"},
	legend: func(b *benchmark) string {
		return fmt.Sprintf("Independent clients send requests at %g%% of the capacity, at %d%% for %v, and at %[1]g%% again, with %[4]d attempts of %v. "+
			"Service is normal when %d%% of the requests of %v succeed within %[5]v.",
			100*normalLoad, 100*burstLoad, b.burstLength(), attempts, clientTimeout, steadyPercent, b.window())
	},
	columns: []string{"Bottleneck", "Server", "Capacity, requests/s", "Served in the burst, share of the capacity", "Gets served",
		"Renewals served", "Normal after, s"},
	trials: func(row string, _ []string, all []contender) []trial {
		n := bottleneckNamed(row)
		all = slices.DeleteFunc(slices.Clone(all), n.excludes)
		return trial{Row: row, Topology: n.topology, Alone: n.cpu > 0}.forEach(all)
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
	if n.cpu > 0 {
		os.Setenv("GOMAXPROCS", "1") // for the nodes, whose quota stands for one slow core
	}
	if n.tls {
		b.certificate = filepath.Join(b.dir, "server.pem")
		if err := rival.WriteCertificate(b.certificate); err != nil {
			return nil, err
		}
	}
	s, err := b.deploy(ctx, t)
	defer s.processes().stop(&err)
	if err != nil {
		return nil, err
	}
	newCrowd := func(size int) *crowd {
		return &crowd{dial: dialerOf(s, n.rpc), nodes: s.processes().nodes, data: dataSet{b.data.keys, size}, attempts: attempts}
	}
	clients, readers, holders := newCrowd(n.size), newCrowd(0), newCrowd(0)
	hasLocks := !t.Contenders[0].Rival
	get, renew, err := prepareProbes(ctx, holders, hasLocks)
	if err != nil {
		return nil, err
	}
	op, err := n.prepareLoad(ctx, s, clients)
	if err != nil {
		return nil, err
	}
	if err := b.constrict(n, s.processes()); err != nil {
		return nil, err
	}
	cells := []string{n.name, t.Contenders[0].Name}
	capacity, err := b.capacityOf(ctx, clients, op, n.callers)
	if err != nil {
		fmt.Fprintln(b.progress, "measuring the capacity:", err)
		return [][]string{append(cells, "errors at full load", "", "", "", "")}, s.processes().checkRunning()
	}
	cells = append(cells, load.Number(capacity, 1))

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	start := time.Now()
	requests := clients.send(ctx, start, op, normalLoad*capacity)
	gets := readers.send(ctx, start, get, probeRate)
	renewals := holders.send(ctx, start, renew, probeRate)
	if !requests.awaitSteady(0, b.window(), controlLimit).steady {
		return [][]string{append(cells, "not steady before the burst"+requests.caveat(), "", "", "")}, s.processes().checkRunning()
	}
	from := requests.now()
	requests.setRate(burstLoad * capacity)
	time.Sleep(b.burstLength())
	requests.setRate(normalLoad * capacity)
	to := requests.now()
	recovery := requests.awaitSteady(to, b.window(), b.limit)

	cells = append(cells, fmt.Sprintf("%.0f%%", 100*requests.history().goodput(from, to)/capacity))
	for _, probes := range []*stream{gets, renewals} {
		h := probes.await(func(h history) bool {
			return !slices.ContainsFunc(h.between(from, to), func(o outcome) bool { return o.end == 0 })
		})
		cells = append(cells, summarize(h.between(from, to)))
	}
	if !hasLocks {
		cells[len(cells)-1] = ""
	}
	return [][]string{append(cells, recovery.show(b.limit)+requests.caveat())}, s.processes().checkRunning()
}

// prepareLoad adapts the clients to the row, connects them, and returns their operation.
func (n bottleneck) prepareLoad(ctx context.Context, s system, clients *crowd) (op operation, err error) {
	op = (*caller).set
	switch {
	case n.hotKey:
		clients.data.keys = 1
	case n.shared > 0:
		clients.dial, err = shareConnections(ctx, clients.dial, clients.nodes[0], n.shared)
	case n.gets:
		op = (*caller).get
		err = prepareGets(ctx, s, clients)
	}
	if err != nil {
		return nil, err
	}
	return op, concurrently(n.callers, func(int) error { return clients.attempt(ctx, op, replyPatience) })
}

// prepareGets stores the values, and directs the clients to the followers.
func prepareGets(ctx context.Context, s system, clients *crowd) error {
	leader, err := s.leader(ctx)
	if err != nil {
		return err
	}
	clients.nodes = slices.DeleteFunc(slices.Clone(clients.nodes), func(n *node) bool { return n == leader })
	clients.data.keys = readKeys
	return fill(ctx, s, clients.data)
}

// constrict applies a bottleneck of the links or the CPUs. That of a disk exists from the start.
func (b *benchmark) constrict(n bottleneck, g *group) error {
	if n.cpu > 0 {
		return b.starve(g, g.nodes, func(pids []int) (*slow.Starvation, error) { return slow.LimitCPU(pids, n.cpu) })
	}
	if n.link == 0 {
		return nil
	}
	return concurrently(len(g.nodes), func(i int) error { return b.throttle(g.nodes[i], n.link) })
}

// prepareProbes stores a small value and acquires a lock, and returns the operations that read and renew them.
func prepareProbes(ctx context.Context, clients *crowd, hasLocks bool) (get, renew operation, err error) {
	var token uint64
	err = clients.attempt(ctx, func(c *caller, ctx context.Context) (err error) {
		if hasLocks {
			token, err = c.conn.(holder).acquire(ctx)
		}
		if err != nil {
			return err
		}
		return c.conn.set(ctx, probeKey, make([]byte, 100))
	}, replyPatience)
	get = func(c *caller, ctx context.Context) error {
		_, err := c.conn.get(ctx, probeKey)
		return err
	}
	if !hasLocks {
		return get, get, err // the load stays the same
	}
	renew = func(c *caller, ctx context.Context) error { return c.conn.(holder).renew(ctx, token) }
	return get, renew, err
}

// capacityOf returns the requests per second that a number of clients achieve without a pause or a short timeout.
func (b *benchmark) capacityOf(ctx context.Context, clients *crowd, op operation, callers int) (float64, error) {
	request := func(_ *caller, ctx context.Context) error { return clients.attempt(ctx, op, replyPatience) }
	p := &pool{callers: make([]*caller, callers)} // request takes a client of the crowd instead
	saturate(ctx, p, request, b.window()/5)       // opens the connections
	capacity, _, err := saturate(ctx, p, request, b.window())
	return capacity, err
}
