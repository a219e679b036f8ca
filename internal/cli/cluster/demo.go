package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"text/tabwriter"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/transport"
)

const (
	demoNodes        = 3 // of each shard
	maxDemoShards    = 8
	demoStartTimeout = time.Minute
	demoStartPoll    = 20 * time.Millisecond
	demoLeaderPoll   = 500 * time.Millisecond
	demoCallTimeout  = 3 * time.Second
)

type demoCommand struct {
	RestartDelay time.Duration `env:"-" placeholder:"D" default:"10s" help:"Restart a node this long after it has stopped; 0 means never."`
	Shards       *int          `env:"-" placeholder:"N" help:"Enable shards, and run N of three nodes each, at most 8."`
}

// Help returns the detailed help text.
func (*demoCommand) Help() string {
	return `Starts three servers on free loopback ports, with their data in a temporary directory, and prints the address of the web console and commands to try. It reports each change of leader, and restarts a node that is killed. Ctrl-C stops the servers and deletes the data.`
}

// A demo is a cluster of child processes.
type demo struct {
	dir    string
	key    *transport.Key
	nodes  []*demoNode // in order of shard, and then of ID
	shards int         // 0 if they are not enabled

	mu  sync.Mutex // orders the output
	out *session.Session
}

func (c *demoCommand) Run(s *session.Session) (err error) {
	if c.RestartDelay < 0 {
		return exit.Misused("--restart-delay %v: the duration must not be negative", c.RestartDelay)
	}
	d := &demo{out: s}
	if c.Shards != nil {
		if d.shards = *c.Shards; d.shards < 1 || d.shards > maxDemoShards {
			return exit.Misused("--shards %d: the demo runs 1 to %d shards", d.shards, maxDemoShards)
		}
	}
	ends := append(exit.Signals(), syscall.SIGQUIT)
	ctx, stop := signal.NotifyContext(context.Background(), ends...)
	defer stop()
	signal.Ignore(syscall.SIGPIPE) // a closed output must not skip the cleanup

	if d.dir, err = os.MkdirTemp("", "weensydb-demo-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.close()) }()
	if err := d.start(ctx); ctx.Err() != nil {
		return nil
	} else if err != nil {
		return err
	}
	status := d.anyStatus(ctx)
	if err := s.Say(d.instructions(status), nil); err != nil {
		return exit.Ended(err)
	}
	var running sync.WaitGroup
	for _, n := range d.nodes {
		running.Go(func() { d.supervise(ctx, n, c.RestartDelay) })
	}
	d.followLeaders(ctx, status)
	running.Wait()
	return nil
}

func (d *demo) keyFile() string { return filepath.Join(d.dir, "cluster.key") }

func (d *demo) say(format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.out.Say(fmt.Sprintf(format, args...), nil) // the cluster is useful without its output
}

// start creates the cluster and waits until all nodes vote, and the slots are spread.
func (d *demo) start(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, d.startTimeout())
	defer cancel()
	for range demoNodes * max(d.shards, 1) {
		n := &demoNode{dir: d.dir}
		d.nodes = append(d.nodes, n)
		if err := n.reservePorts(); err != nil {
			return err
		}
	}
	// The cluster assigns its IDs in order of address.
	slices.SortFunc(d.nodes, func(a, b *demoNode) int { return cmp.Or(len(a.peer)-len(b.peer), cmp.Compare(a.peer, b.peer)) })
	if d.key, err = transport.CreateKey(d.keyFile()); err != nil {
		return err
	}
	founders := d.nodes[:demoNodes]
	for i, n := range d.nodes {
		if d.shards > 0 {
			n.shard = new(i / demoNodes)
		}
		n.configure(uint64(i%demoNodes+1), d.keyFile(), founders)
	}
	for _, n := range founders {
		if err := n.start(); err != nil {
			return err
		}
	}
	ready := goal{voters: demoNodes, keys: d.key.Fingerprints()}
	if err := d.await(ctx, func(s admin.Status) bool { return ready.missing(s) == nil }); err != nil || d.shards == 0 {
		return err
	}
	if err := d.addShards(ctx); err != nil {
		return err
	}
	return d.await(ctx, func(s admin.Status) bool { return s.Balanced() && ready.missing(s) == nil })
}

func (d *demo) startTimeout() time.Duration {
	return demoStartTimeout * time.Duration(max(d.shards, 1))
}

// addShards starts the nodes of each further shard in turn, so that they get their IDs in order.
func (d *demo) addShards(ctx context.Context) error {
	if err := (admin.Client{Addr: d.nodes[0].peer, Key: d.key}).EnableShards(ctx); err != nil {
		return err
	}
	for place := range demoNodes {
		for shard := 1; shard < d.shards; shard++ {
			if err := d.nodes[shard*demoNodes+place].start(); err != nil {
				return err
			}
		}
		if err := d.await(ctx, func(s admin.Status) bool { return len(s.Nodes) == demoNodes+(d.shards-1)*(place+1) }); err != nil {
			return err
		}
	}
	return nil
}

// await waits for a status during the start.
func (d *demo) await(ctx context.Context, reached func(admin.Status) bool) error {
	for {
		if status, err := d.status(ctx, d.nodes[0]); err == nil && reached(status) {
			return nil
		}
		for _, n := range d.nodes {
			if n.hasExited() {
				return fmt.Errorf("%v did not start (%v): %s", n, n.cmd.ProcessState, n.lastLogLine())
			}
		}
		if !chans.Sleep(ctx, demoStartPoll*time.Duration(1+d.shards)) {
			return fmt.Errorf("the cluster did not form within %v: %s", d.startTimeout(), d.nodes[0].lastLogLine())
		}
	}
}

func (d *demo) status(ctx context.Context, n *demoNode) (admin.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, demoCallTimeout)
	defer cancel()
	return admin.Client{Addr: n.peer, Key: d.key}.Status(ctx)
}

// anyStatus returns the status from the first reachable node, or the zero value.
func (d *demo) anyStatus(ctx context.Context) admin.Status {
	for _, n := range d.nodes {
		if status, err := d.status(ctx, n); err == nil {
			return status
		}
	}
	return admin.Status{}
}

// followLeaders reports each change of leader until ctx ends.
func (d *demo) followLeaders(ctx context.Context, first admin.Status) {
	known := make([]uint64, max(d.shards, 1))
	for shard := range known {
		known[shard] = first.Of(shard).Leader
	}
	for chans.Sleep(ctx, demoLeaderPoll) {
		if status := d.anyStatus(ctx); ctx.Err() == nil {
			d.reportLeaders(status, known)
		}
	}
}

// reportLeaders reports the leaders that differ from those in known, and updates it. A query that
// has timed out says nothing about a leader.
func (d *demo) reportLeaders(status admin.Status, known []uint64) {
	for shard := range known {
		group := status.Of(shard)
		answered := len(group.Nodes) > 0 && !group.Unconfirmed
		if !answered || group.Leader == known[shard] {
			continue
		}
		known[shard] = group.Leader
		if of := ofShard(d.nodes[shard*demoNodes].shard); group.Leader == 0 {
			d.say("there is no leader%s", of)
		} else {
			d.say("node %d is the leader%s", group.Leader, of)
		}
	}
}

// supervise reports each exit of a node and restarts it after delay, until ctx ends.
func (d *demo) supervise(ctx context.Context, n *demoNode, delay time.Duration) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-n.exited:
		}
		if !chans.Sleep(ctx, demoStartPoll) { // Ctrl-C may reach the node first
			return
		}
		switch state := n.cmd.ProcessState; {
		case state.ExitCode() == exit.CodeUsage:
			d.say("%v has stopped for good: %s", n, n.lastLogLine())
			return
		case delay == 0:
			d.say("%v has stopped (%v)", n, state)
			return
		default:
			d.say("%v has stopped (%v); restarting it in %v", n, state, delay)
		}
		if !chans.Sleep(ctx, delay) {
			return
		}
		if err := n.start(); err != nil {
			d.say("cannot restart %v: %v", n, err)
			return
		}
		d.say("restarted %v as process %d", n, n.cmd.Process.Pid)
	}
}

// close stops the nodes and deletes their data.
func (d *demo) close() error {
	for _, n := range d.nodes {
		n.close()
	}
	return os.RemoveAll(d.dir)
}

func (d *demo) instructions(status admin.Status) string {
	var text strings.Builder
	fmt.Fprintf(&text, "A cluster of %d nodes is running. Its data and logs are in %s.\n\n", len(d.nodes), textio.Line(d.dir))
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	if fmt.Fprint(w, "  "); d.shards > 0 {
		fmt.Fprint(w, "SHARD\t")
	}
	fmt.Fprintln(w, "NODE\tPID\tROLE\tMEMCACHE\tWEENSY\tHTTP\tCLUSTER")
	leader, all := d.nodes[0], []string(nil)
	for i, n := range d.nodes {
		role, shard := admin.Follower, i/demoNodes
		if n.id == status.Of(shard).Leader {
			role = admin.Leader
		}
		if shard == 0 {
			if all = append(all, n.memcache); role == admin.Leader {
				leader = n
			}
		}
		if fmt.Fprint(w, "  "); d.shards > 0 {
			fmt.Fprint(w, shard, "\t")
		}
		fmt.Fprintf(w, "%d\t%d\t%s\t%s\t%s\t%s\t%s\n", n.id, n.cmd.Process.Pid, role, n.memcache, n.weensy, n.http, n.peer)
	}
	w.Flush()
	survivor, program := d.nodes[leader.id%demoNodes], textio.ShellProgram(os.Args[0])
	fmt.Fprintf(&text, `
Every node serves the web console at its HTTP address. Open that of a follower:
  http://%[9]s/

In another terminal, write on one node and read on another:
  %[1]s set greeting hello --server %[2]s
  %[1]s get greeting --server %[3]s
Kill the leader. Another node takes over within seconds, and no data is lost:
  %[4]s
  %[1]s get greeting --server %[5]s
  %[1]s cluster status --cluster %[6]s --cluster-key %[7]s
Hold a lock, and kill the next leader meanwhile:
  %[1]s lock demo --server %[5]s -- %[8]s

Press Ctrl-C to stop the nodes and delete their data.`,
		program, leader.memcache, survivor.memcache, killCommand(leader.cmd.Process.Pid), strings.Join(all, ","),
		survivor.peer, textio.ShellJoin(d.keyFile()), sleepCommand(), survivor.http)
	return text.String()
}
