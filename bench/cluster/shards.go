//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/slot"
	"weensydb/internal/clients/alternate"
	"weensydb/internal/clients/load"
)

// addShard starts the nodes of the next shard.
func (c *weensyCluster) addShard(ctx context.Context) error {
	_, err := c.admin(ctx, "shard", "enable")
	for i := 0; i < voters && err == nil; i++ {
		_, err = c.grow(ctx, "--shard", strconv.Itoa(len(c.nodes)/voters))
	}
	return err
}

func (c *weensyCluster) awaitBalance(ctx context.Context) error {
	return c.await(ctx, 200*time.Millisecond, func() error {
		s, err := c.status(ctx)
		if err == nil && (s.Moving || len(s.Shards) < len(c.nodes)/voters || s.Shards[len(s.Shards)-1].Slots == 0) {
			return errors.New("the shards are not balanced")
		}
		return err
	})
}

// awaitVoters waits until every node of every shard is a ready voter.
func (c *weensyCluster) awaitVoters(ctx context.Context) error {
	return c.await(ctx, 200*time.Millisecond, func() error {
		s, err := c.status(ctx)
		if err != nil {
			return err
		}
		for _, n := range c.nodes {
			if member := s.of(n); !member.Ready || !member.Voter || member.Changing {
				return fmt.Errorf("%s is not a ready voter", n.name)
			}
		}
		return nil
	})
}

// transactOn is the operation transact on the keys of two shards, which are the same if step is 0. In an
// empty cluster, the three shards get the lowest, the highest and some of the middle slots.
func transactOn(data dataSet, step int) operation {
	var keys [3][]int
	for i := range data.keys {
		if shard := slices.Index([]int{0, 3, 7}, slot.Of([]byte(key(i)))*8/slot.Count); shard >= 0 {
			keys[shard] = append(keys[shard], i)
		}
	}
	return func(c *caller, ctx context.Context) error {
		first, second := keys[c.id%3], keys[(c.id+step)%3]
		i, j := first[2*c.id%len(first)], second[(2*c.id+1)%len(second)]
		return c.conn.update(ctx, [2]string{key(i), key(j)}, [2][]byte{c.value(0, i), c.value(1, j)})
	}
}

// A shardRow is a workload on one cluster. Result.OwnCPU is that of the busiest node.
type shardRow struct {
	name   string
	system system
	scale  int // of the callers; with 3, each of three shards has the load of the single one
	do     operation
	base   int // the row that it is compared with
	rounds []load.Result
}

// compareShards lets a cluster without shards, one with three, and etcd take turns.
func (b *benchmark) compareShards(ctx context.Context) (err error) {
	one, three := b.newWeensy(b.programs.Memory), b.newWeensy(b.programs.Memory)
	one.name, three.name, three.dir = "1 shard", "3 shards", three.dir+"3"
	systems, rows := []system{one, three}, []shardRow{
		{"sets", one, 1, (*caller).set, 0, nil}, {"sets", three, 1, (*caller).set, 0, nil}, {"sets", three, 3, (*caller).set, 0, nil},
		{"gets", one, 1, (*caller).get, 3, nil}, {"gets", three, 1, (*caller).get, 3, nil}, {"gets", three, 3, (*caller).get, 3, nil},
		{"lists", one, 1, (*caller).list, 6, nil}, {"lists", three, 1, (*caller).list, 6, nil},
		{"local-transactions", three, 1, transactOn(b.data, 0), 8, nil}, {"cross-shard-transactions", three, 1, transactOn(b.data, 1), 8, nil},
	}
	if b.withEtcd {
		systems = append(systems, b.newEtcd())
		rows = append(rows, shardRow{"transactions", systems[2], 1, (*caller).transact, 9, nil})
	}
	for _, s := range systems {
		defer s.processes().stop(&err)
		if err = s.create(ctx); err == nil && s == three {
			err = cmp.Or(three.addShard(ctx), three.awaitBalance(ctx), three.addShard(ctx), three.awaitBalance(ctx))
		}
		if err != nil {
			return err
		}
		if err := fill(ctx, s, b.data); err != nil {
			return err
		}
	}
	for _, i := range alternate.Rounds(b.plan.Rounds, len(rows)) {
		err := b.shardTurn(ctx, &rows[i])
		if err != nil {
			return fmt.Errorf("%s: %w", rows[i].name, err)
		}
	}
	fmt.Fprintf(b.out, "\n%d clients; %d rounds of %v. Ratios are to one shard, or for transactions to the row above.\n", b.connections, b.plan.Rounds, b.plan.Length)
	b.printHead("Workload", "Cluster", "Callers", "Operations/s", "Ratio", "Nodes' CPU, µs", "Busiest node's CPU, µs", "Ratio")
	for i, r := range rows {
		all, base, ratios := [][]load.Result{r.rounds}, rows[r.base].rounds, [2]string{}
		if r.base != i {
			ratios = [2]string{throughputRatio(r.rounds, base, 2), load.SampleOf(r.rounds, clientCPU).Ratios(load.SampleOf(base, clientCPU)).Show(2)}
		}
		b.printRow(r.name, r.system.processes().name, strconv.Itoa(r.scale*b.callers), medians(all, rate, 0), ratios[0], medians(all, nodesCPU, 1), medians(all, clientCPU, 1), ratios[1])
	}
	return nil
}

func (b *benchmark) shardTurn(ctx context.Context, r *shardRow) error {
	leader, err := r.system.leader(ctx)
	if err != nil {
		return err
	}
	nodes, addresses := r.system.processes().nodes, []string{leader.client}
	for _, n := range nodes[voters:] {
		addresses = append(addresses, n.client)
	}
	p, err := newPool(ctx, r.system, strings.Join(addresses, ","), r.scale*b.callers, b.connections, b.data)
	if err != nil {
		return err
	}
	defer p.close()
	t := p.start(ctx, r.do)
	chans.Sleep(ctx, b.plan.Warm) // measure reports an interruption
	finish, used := func() error { return nil }, make([]time.Duration, len(nodes))
	if ours, ok := r.system.(*weensyCluster); ok && ours.pprof && len(nodes) > voters {
		finish = b.profile(ctx, ours.processes(), leader, fmt.Sprint(r.name, "-", len(r.rounds)+1))
	}
	lap := func() {
		for i, n := range nodes {
			now, _ := load.ProcessorTime(n.PID()) // measure reports the error
			used[i] = now - used[i]
		}
	}
	lap()
	result, err := b.measure(ctx, t, r.system.processes())
	lap()
	result.OwnCPU = float64(slices.Max(used).Microseconds()) / float64(result.Operations)
	r.rounds = append(r.rounds, result)
	return cmp.Or(err, t.stop(), finish(), r.system.tidy(ctx, leader))
}

// A journal collects the logs of running nodes.
type journal struct {
	mu   sync.Mutex
	text strings.Builder
}

func (j *journal) Write(b []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.Write(b)
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.String()
}

var movedLine = regexp.MustCompile(`moved slots.* bytes=(\d+) took=(\S+)`)

// moves returns the bytes that the coordinator has moved, and the time that its moves have taken.
func (j *journal) moves() (bytes float64, took time.Duration) {
	for _, m := range movedLine.FindAllStringSubmatch(j.String(), -1) {
		size, _ := strconv.ParseFloat(m[1], 64)
		d, _ := time.ParseDuration(m[2])
		bytes, took = bytes+size, took+d
	}
	return bytes, took
}

// measureMoves adds a second shard, and empties it again under gets and sets.
func (b *benchmark) measureMoves(ctx context.Context) (err error) {
	data := dataSet{b.megabytes * 1000, 1000}
	c := b.newWeensy(fmt.Sprint(64+2*b.megabytes, "M"))
	defer c.stop(&err)
	log := new(journal)
	c.logs = io.MultiWriter(log, c.logs)
	if err := c.create(ctx); err != nil {
		return err
	}
	leader, err := c.leader(ctx)
	began := time.Now()
	err = cmp.Or(err, fill(ctx, c, data))
	filling := time.Since(began)
	if err = cmp.Or(err, c.addShard(ctx), c.awaitBalance(ctx)); err != nil {
		return err
	}
	p, err := newPool(ctx, c, leader.client, b.callers, b.connections, data)
	if err != nil {
		return err
	}
	defer p.close()
	idleBytes, idleTime := log.moves()
	t := p.start(ctx, mixed(0.1))
	chans.Sleep(ctx, b.plan.Length)
	t.take()
	quiet, err := t.measure(ctx, 4*b.plan.Length)
	began, removal := time.Now(), make(chan error, 1)
	go func() {
		_, err := c.admin(ctx, "shard", "remove", "1")
		removal <- err
	}()
	err = cmp.Or(err, c.await(ctx, 20*time.Millisecond, func() error {
		if !strings.Contains(log.String(), "a shard is empty") && len(removal) == 0 {
			return errors.New("the shard has slots")
		}
		return nil
	}))
	busy, overall := t.take(), time.Since(began)
	if err = cmp.Or(err, t.stop(), <-removal); err != nil {
		return err
	}
	bytes, took := log.moves()
	speed := func(bytes float64, d time.Duration) string { return load.Number(bytes/1e6/d.Seconds(), 1) }
	fmt.Fprintf(b.out, "\n%d MB in values of %d bytes, of which half move; %d callers, 10%% sets.\n", b.megabytes, data.size, b.callers)
	b.printHead("Phase", "MB/s", "Operations/s", "p50, ms", "p99, ms")
	b.printRow("filling one shard through clients", speed(float64(b.megabytes)*1e6, filling), "", "", "")
	b.printRow("copying without clients", speed(idleBytes, idleTime), "", "", "")
	b.printRow("quiet", "", load.Number(quiet.Rate, 0), load.Number(p50(quiet), 2), load.Number(p99(quiet), 2))
	b.printRow("copying", speed(bytes-idleBytes, took-idleTime), "", "", "")
	b.printRow("whole removal", speed(bytes-idleBytes, overall), load.Number(busy.Rate, 0), load.Number(p50(busy), 2), load.Number(p99(busy), 2))
	return nil
}
