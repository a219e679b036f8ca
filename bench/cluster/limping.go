//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weensydb/bench/slow"
)

// A fault makes the leader slow, under a load of sets.
type fault struct {
	name string
	rate float64 // sets per second and shard
	size int     // of a value

	// One of these is set.
	fsync     time.Duration
	bandwidth int // bits per second, down from normalBandwidth
	mtu       int
	duty      slow.Duty
}

const normalBandwidth = 100e6 // bits per second

var faults = []fault{
	{name: "fsync-1s", rate: 20, size: 2000, fsync: time.Second},
	{name: "fsync-2s", rate: 20, size: 2000, fsync: 2 * time.Second},
	{name: "link-200kbit", rate: 20, size: 2000, bandwidth: 200e3},
	{name: "link-1mbit", rate: 40, size: 10_000, bandwidth: normalBandwidth / 100},
	{name: "large-packets", rate: 20, size: 2000, mtu: 1000},
	{name: "cpu-20ms", rate: 20, size: 2000, duty: slow.Duty{Run: 20 * time.Millisecond, Pause: 800 * time.Millisecond}},
	{name: "cpu-3ms", rate: 20, size: 2000, duty: slow.Duty{Run: 3 * time.Millisecond, Pause: 800 * time.Millisecond}},
}

var limpingTopologies = []topology{threeVoters, fiveVoters, twoShards}

var limpingSuite = suite{
	rows:       namesOf(faults, func(f fault) string { return f.name }),
	topologies: namesOf(limpingTopologies, func(t topology) string { return t.Name }),
	legend: func(b *benchmark) string {
		return fmt.Sprintf("Independent clients write at the healthy nodes. They are served again when %d%% of the sets of %v succeed within %v.",
			steadyPercent, b.window(), clientTimeout)
	},
	columns: []string{"Fault of the leader", "Cluster", "Server", "Served again after, s", "`health` at a healthy node",
		"`/readyz` of the slow node", "Healthy nodes ready, fewest and last"},
	trials: func(row string, topologies []string, all []contender) (trials []trial) {
		for _, t := range limpingTopologies {
			if slices.Contains(topologies, t.Name) {
				trials = append(trials, trial{Row: row, Topology: t}.forEach(all)...)
			}
		}
		return trials
	},
	measure: (*benchmark).measureLimping,
}

func namesOf[T any](rows []T, name func(T) string) (names []string) {
	for _, r := range rows {
		names = append(names, name(r))
	}
	return names
}

// window returns how long the service must be steady.
func (b *benchmark) window() time.Duration {
	if b.quick {
		return steadyWindow / 10
	}
	return steadyWindow
}

// controlLimit is how long the service may take to become steady before a fault or a burst.
const controlLimit = 20 * time.Second

func (b *benchmark) measureLimping(ctx context.Context, t trial) (lines [][]string, err error) {
	f := faults[slices.Index(b.suite.rows, t.Row)]
	if f.fsync > 0 {
		b.giveDisks(func(dir string) (*slow.Disk, error) { return slow.Mount(dir, 0) })
	}
	s, err := b.deploy(ctx, t)
	defer s.processes().stop(&err)
	if err != nil {
		return nil, err
	}
	nodes := s.processes().nodes
	for _, n := range nodes {
		if err := b.throttle(n, normalBandwidth); err != nil {
			return nil, err
		}
	}
	leader, err := s.leader(ctx)
	if err != nil {
		return nil, err
	}
	healthy := slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return n == leader })
	clients := &crowd{dial: dialerOf(s, false), nodes: healthy, data: dataSet{b.data.keys, f.size}, attempts: 1}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	sets := clients.send(ctx, time.Now(), (*caller).set, f.rate*float64(t.Topology.Shards))
	if !sets.awaitSteady(0, b.window(), controlLimit).steady {
		return nil, errors.New("the service was not steady before the fault" + sets.caveat())
	}
	if err := checkLeader(ctx, s, leader); err != nil {
		return nil, err
	}
	if err := b.inject(f, s.processes(), leader); err != nil {
		return nil, err
	}
	injected := sets.now()
	reports := func() []string { return []string{"", "", ""} }
	if !t.Contenders[0].Etcd {
		reports = observe(ctx, leader, healthy)
	}
	recovery := sets.awaitSteady(injected, b.window(), b.limit)
	cells := []string{f.name, t.Topology.Name, t.Contenders[0].Name, recovery.show(b.limit) + sets.caveat()}
	return [][]string{append(cells, reports()...)}, s.processes().checkRunning()
}

func (b *benchmark) inject(f fault, g *group, n *node) error {
	switch {
	case f.fsync > 0:
		return n.disk.SetSync(f.fsync)
	case f.bandwidth > 0:
		return b.throttle(n, f.bandwidth)
	case f.mtu > 0:
		return n.host.LoseAbove(f.mtu)
	}
	return b.starve(g, []*node{n}, func(pids []int) (*slow.Starvation, error) { return slow.Starve(pids, f.duty) })
}
