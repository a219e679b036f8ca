//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"weensydb/bench/slow"
)

// A suite is a table whose lines are measured by trials.
type suite struct {
	rows       []string // the names for -only
	topologies []string // the names for -topologies
	rivals     []string // further names for -servers
	legend     func(b *benchmark) string
	columns    []string

	// trials returns those of a row, for the selected topologies and contenders.
	trials func(row string, topologies []string, all []contender) []trial

	// measure runs in the trial's own process, and returns lines of the table.
	measure func(b *benchmark, ctx context.Context, t trial) ([][]string, error)
}

// A contender is a server program.
type contender struct {
	Name, Program string
	Etcd          bool
	Rival         bool // memcached or Valkey
}

// A topology is the shape of a cluster.
type topology struct {
	Name           string
	Voters, Shards int
}

var (
	oneNode     = topology{"single", 1, 1}
	threeVoters = topology{"3-voters", 3, 1}
	fiveVoters  = topology{"5-voters", 5, 1}
	twoShards   = topology{"2-shards", 3, 2}
)

// A trial is a measurement on new clusters, in a process with its own namespaces.
type trial struct {
	Row        string
	Topology   topology
	Contenders []contender
	Alone      bool // it needs the CPUs, so no other trial runs meanwhile

	Args []string // of the benchmark
	Dir  string
}

func (t trial) String() string {
	words := []string{t.Row, t.Topology.Name}
	for _, c := range t.Contenders {
		words = append(words, c.Name)
	}
	return strings.Join(words, ", ")
}

// forEach returns a copy of t for each contender that supports its topology.
func (t trial) forEach(all []contender) (trials []trial) {
	for _, c := range all {
		if !c.Etcd || t.Topology.Shards == 1 {
			t.Contenders = []contender{c}
			trials = append(trials, t)
		}
	}
	return trials
}

// chooseTrials applies -only, -topologies and -servers to the suite.
func (b *benchmark) chooseTrials(only, topologies, servers string) error {
	rows, rowsErr := subset("-only", only, b.suite.rows)
	shapes, shapesErr := subset("-topologies", topologies, b.suite.topologies)
	systems, systemsErr := subset("-servers", servers, append([]string{"weensydb", "baseline", "etcd"}, b.suite.rivals...))
	if err := errors.Join(rowsErr, shapesErr, systemsErr); err != nil {
		return err
	}
	var all []contender
	if b.withOurs = slices.Contains(systems, "weensydb"); b.withOurs {
		all = append(all, contender{Name: ours}) // its program may have to be built
	}
	if slices.Contains(systems, "baseline") {
		for _, program := range b.baselines {
			all = append(all, contender{Name: filepath.Base(program), Program: program})
		}
	}
	if slices.Contains(systems, "etcd") {
		all = append(all, contender{Name: "etcd", Etcd: true})
	}
	if slices.Contains(systems, "memcached") {
		all = append(all, contender{Name: memcached, Program: b.programs.Memcached, Rival: true})
	}
	if slices.Contains(systems, "valkey") {
		all = append(all, contender{Name: valkey, Program: b.programs.Valkey, Rival: true})
	}
	for _, row := range rows {
		b.trials = append(b.trials, b.suite.trials(row, shapes, all)...)
	}
	if len(b.trials) == 0 {
		return errors.New("none of the selected rows applies to the selected servers")
	}
	b.withEtcd = slices.ContainsFunc(b.trials, func(t trial) bool { return t.Contenders[0].Etcd })
	b.withMemcached = slices.ContainsFunc(b.trials, func(t trial) bool { return t.Contenders[0].Name == memcached })
	b.withValkey = slices.ContainsFunc(b.trials, func(t trial) bool { return t.Contenders[0].Name == valkey })
	return nil
}

// runSuite runs the trials and prints their table. A trial that fails does not stop the others.
func (b *benchmark) runSuite(ctx context.Context) error {
	lines := make([][][]string, len(b.trials))
	failures := make([]error, len(b.trials))
	var progress sync.Mutex // guards b.progress
	runAll := func(alone bool, parallel int) {
		slots := make(chan struct{}, parallel)
		var running sync.WaitGroup
		for i, t := range b.trials {
			if t.Alone != alone {
				continue
			}
			slots <- struct{}{}
			running.Go(func() {
				defer func() { <-slots }()
				began := time.Now()
				var log []byte
				lines[i], log, failures[i] = b.spawn(ctx, t)
				progress.Lock()
				defer progress.Unlock()
				fmt.Fprintf(b.progress, "%s%v (%.0f s): %q\n", log, t, time.Since(began).Seconds(), lines[i])
			})
		}
		running.Wait()
	}
	runAll(false, b.parallel)
	runAll(true, 1)
	fmt.Fprintf(b.out, "\n%s\n", b.suite.legend(b))
	b.printHead(b.suite.columns...)
	for _, cells := range slices.Concat(lines...) {
		b.printRow(cells...)
	}
	return cmp.Or(ctx.Err(), errors.Join(failures...))
}

// trialVariable is the environment variable that holds the trial of a process, as JSON.
const trialVariable = "WEENSY_BENCH_TRIAL"

// spawn runs a trial in a new process, and returns its lines and its standard error.
func (b *benchmark) spawn(ctx context.Context, t trial) (lines [][]string, log []byte, err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, nil, err
	}
	if t.Dir, err = os.MkdirTemp(b.dir, "trial-"); err != nil {
		return nil, nil, err
	}
	defer os.RemoveAll(t.Dir)
	t.Args = append(slices.Clone(b.args), "-weensydb", b.programs.WeensyDB)
	encoded, err := json.Marshal(t)
	if err != nil {
		return nil, nil, err
	}
	rounds := time.Duration(b.plan.Rounds*len(t.Contenders)) * b.plan.Length
	ctx, cancel := context.WithTimeout(ctx, patience+b.limit+2*rounds)
	defer cancel()
	cmd := exec.CommandContext(ctx, self)
	cmd.Env = append(os.Environ(), trialVariable+"="+string(encoded))
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	slow.Isolate(cmd)
	out, err := cmd.Output()
	if errors.Is(err, os.ErrPermission) {
		return nil, nil, fmt.Errorf("%v: creating namespaces needs root: %w", t, err)
	} else if err != nil {
		return nil, nil, fmt.Errorf("%v: %w: %s", t, cmp.Or(ctx.Err(), err), &stderr)
	}
	err = json.Unmarshal(out, &lines)
	return lines, stderr.Bytes(), err
}

// trialMain returns at once, unless this process is a trial. A trial prints its lines as JSON, and exits.
func trialMain() {
	encoded := os.Getenv(trialVariable)
	if encoded == "" {
		return
	}
	if err := serveTrial(encoded); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func serveTrial(encoded string) error {
	var t trial
	if err := json.Unmarshal([]byte(encoded), &t); err != nil {
		return err
	}
	b, err := parse(t.Args, os.Stderr, os.Stderr)
	if err != nil {
		return err
	}
	b.dir = t.Dir
	if b.hosts, err = slow.NewHosts(); err != nil {
		return err
	}
	lines, err := b.suite.measure(b, context.Background(), t)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(lines)
}

// newContender returns a WeensyDB cluster of c.
func (b *benchmark) newContender(c contender) *weensyCluster {
	cluster := b.newWeensy(b.programs.Memory)
	cluster.name = c.Name
	if c.Program != "" {
		cluster.program = c.Program
		cluster.leaseReads = false
	}
	return cluster
}

// deploy starts the cluster of a trial with one contender. The caller stops it, even after an error.
func (b *benchmark) deploy(ctx context.Context, t trial) (system, error) {
	s, err := b.create(ctx, t)
	// The clients must keep their schedule. The nodes have started, and do not inherit the priority.
	if err := slow.Favor(os.Getpid()); err != nil {
		fmt.Fprintln(b.progress, "the clients have no high priority:", err)
	}
	return s, err
}

func (b *benchmark) create(ctx context.Context, t trial) (system, error) {
	if t.Contenders[0].Etcd {
		c := b.newEtcd()
		c.members = t.Topology.Voters
		return c, c.create(ctx)
	}
	if c := t.Contenders[0]; c.Rival {
		r := &rivalNode{b.newGroup(c.Name, "rival"), c.Program}
		return r, r.create(ctx)
	}
	c := b.newContender(t.Contenders[0])
	if t.Topology == oneNode {
		single := &singleNode{c}
		return single, single.create(ctx)
	}
	c.voters = t.Topology.Voters
	if err := c.create(ctx); err != nil || t.Topology.Shards == 1 {
		return c, err
	}
	if err := c.addShard(ctx); err != nil {
		return c, err
	}
	if err := c.awaitBalance(ctx); err != nil {
		return c, err
	}
	return c, c.awaitVoters(ctx)
}

// giveDisks gives each node of the groups that are created afterwards its own disk.
func (b *benchmark) giveDisks(mount func(dir string) (*slow.Disk, error)) {
	b.mount = func(dir string) (*slow.Disk, error) {
		disk, err := mount(dir)
		if err == nil {
			b.notePriority("slow disk", disk.Prioritize())
		}
		return disk, err
	}
}

// throttle sets the bandwidth between a node and its peers, in bits per second.
func (b *benchmark) throttle(n *node, bandwidth int) error {
	if err := n.host.LimitEgress(bandwidth); err != nil || b.egress {
		return err
	}
	return n.host.LimitIngress(bandwidth)
}

// starve subjects nodes of g to a duty cycle or a quota, until g stops.
func (b *benchmark) starve(g *group, nodes []*node, start func(pids []int) (*slow.Starvation, error)) error {
	var pids []int
	for _, n := range nodes {
		pids = append(pids, n.PID())
	}
	starvation, err := start(pids)
	if err != nil {
		return err
	}
	g.releases = append(g.releases, starvation.Close)
	b.notePriority("CPU limit", starvation.Prioritize())
	return nil
}
