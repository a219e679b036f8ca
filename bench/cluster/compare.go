//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"runtime"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/base/chans"
	"weensydb/internal/clients/load"
)

// A row is one workload of the comparison.
type row struct {
	kind        string // a key of operations, or a load of -latency
	unpipelined bool   // each caller has its own connection
	follower    bool   // the connections go to a follower
}

var operations = map[string]operation{
	"sets": (*caller).set, "gets": (*caller).get, "transactions": (*caller).transact, "locks": (*caller).lock,
	"sets-with-ids": (*caller).setWithID, "lists": (*caller).list,
	"connect-gets": getOver("connect"), "json-gets": getOver("json"),
}

// allRows returns the rows, with each follower row next to the leader row that it is compared with.
func allRows() []row {
	return []row{
		{kind: "sets"},
		{kind: "sets", follower: true},
		{kind: "gets"},
		{kind: "gets", follower: true},
		{kind: "lists"},
		{kind: "lists", follower: true},
		{kind: "transactions"},
		{kind: "locks"},
		{kind: "sets", unpipelined: true},
		{kind: "sets", unpipelined: true, follower: true},
		{kind: "gets", unpipelined: true},
		{kind: "gets", unpipelined: true, follower: true},
	}
}

func (r row) name() string {
	name := r.kind
	if r.unpipelined {
		name += "-unpipelined"
	}
	if r.follower {
		name += "-follower"
	}
	return name
}

// systems returns the selected systems of the comparison, WeensyDB first.
func (b *benchmark) systems() (all []system) {
	if b.durable {
		return b.durableSystems()
	}
	add := func(c *weensyCluster) {
		if b.rpc {
			all = append(all, &rpcNode{singleNode{c}})
		} else {
			all = append(all, c)
		}
	}
	if b.withOurs {
		add(b.newWeensy(b.programs.Memory))
	}
	if b.withLeases {
		add(b.newLeased())
	}
	if b.single {
		all = append(all, b.newSingle())
	}
	if b.baseline != "" {
		add(b.newBaseline())
	}
	if b.withEtcd {
		all = append(all, b.newEtcd())
	}
	return all
}

// compare measures the rows on the selected systems, which take turns, and prints the tables.
func (b *benchmark) compare(ctx context.Context) (err error) {
	if b.pinned {
		if err := rival.Stay(1); err != nil {
			return err
		}
		defer rival.Unpin()
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	}
	systems := b.systems()
	var names []string
	for _, s := range systems {
		defer s.processes().stop(&err)
		if err := s.create(ctx); err != nil {
			return err
		}
		if err := fill(ctx, s, b.data); err != nil {
			return err
		}
		names = append(names, s.processes().name)
	}
	var turns []rival.Turn
	for _, r := range b.rows {
		for _, s := range systems {
			// The idle cluster keeps running: stopping its processes could cause an election.
			turns = append(turns, rival.Turn{Measure: func(ctx context.Context, round int) ([]load.Result, error) {
				label := fmt.Sprintf("round %d, %s, %s", round+1, r.name(), s.processes().name)
				result, err := b.turn(ctx, s, r, round)
				if err != nil {
					return nil, fmt.Errorf("%s: %w", label, err)
				}
				fmt.Fprintf(b.progress, "%s: %s/s\n", label, load.Number(result.Rate, 0))
				return []load.Result{result}, nil
			}})
		}
	}
	all, err := rival.TakeTurns(ctx, turns, b.plan.Rounds)
	if err != nil {
		return err
	}
	results := map[row][][]load.Result{}
	for i, r := range b.rows {
		results[r] = all[i*len(systems):][:len(systems)]
		b.compared = append(b.compared, rival.ComparedRow{Name: r.name(), Results: results[r]})
	}
	b.printComparison(names, results)
	return nil
}

// turn measures one round of a row, on new connections.
func (b *benchmark) turn(ctx context.Context, s system, r row, round int) (result load.Result, err error) {
	leader, err := s.leader(ctx)
	if err != nil {
		return result, err
	}
	target, connections := leader, b.connections
	if r.follower {
		target = s.processes().follower(leader)
	}
	if r.unpipelined {
		connections = b.callers
	}
	p, err := newPool(ctx, s, target.client, b.callers, connections, b.data)
	if err != nil {
		return result, err
	}
	t := p.start(ctx, operations[r.kind])
	chans.Sleep(ctx, b.plan.Warm) // measure reports an interruption
	finish := b.profile(ctx, s.processes(), leader, fmt.Sprint(r.name(), "-", round+1))
	result, err = b.measure(ctx, t, s.processes())
	err = cmp.Or(err, t.stop(), finish())
	p.close()
	if err != nil {
		return result, err
	}
	return result, settle(ctx, s, leader)
}

// settle lets s finish its work after a turn. It fails if the leader has changed.
func settle(ctx context.Context, s system, leader *node) error {
	if err := s.tidy(ctx, leader); err != nil {
		return err
	}
	return checkLeader(ctx, s, leader)
}

// checkLeader fails if the leader has changed.
func checkLeader(ctx context.Context, s system, leader *node) error {
	after, err := s.leader(ctx)
	if err == nil && after != leader {
		err = fmt.Errorf("the leader changed from %s to %s", leader.name, after.name)
	}
	return err
}

// measure returns the results of t for one round, with the CPU time of g and of this process.
func (b *benchmark) measure(ctx context.Context, t *traffic, g *group) (load.Result, error) {
	cpu := func() (nodes, own time.Duration, err error) {
		nodes, nodesErr := g.cpuTime()
		own, ownErr := load.ProcessorTime(os.Getpid())
		return nodes, own, cmp.Or(nodesErr, ownErr)
	}
	t.take()
	nodesBefore, ownBefore, beforeErr := cpu()
	r, err := t.measure(ctx, b.plan.Length)
	nodes, own, afterErr := cpu()
	r.ServerCPU = float64((nodes - nodesBefore).Microseconds()) / float64(r.Operations)
	r.OwnCPU = float64((own - ownBefore).Microseconds()) / float64(r.Operations)
	return r, cmp.Or(err, beforeErr, afterErr)
}
