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

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/textio"
)

const (
	demoNodes        = 3
	demoStartTimeout = time.Minute
	demoStartPoll    = 20 * time.Millisecond
	demoLeaderPoll   = 500 * time.Millisecond
	demoCallTimeout  = 3 * time.Second
)

type demoCommand struct {
	RestartDelay time.Duration `env:"-" placeholder:"D" default:"10s" help:"Restart a node this long after it has stopped; 0 means never."`
}

// Help returns the detailed help text.
func (*demoCommand) Help() string {
	return `Starts three servers on free loopback ports, with their data in a temporary directory, and prints commands to try. It reports each change of leader, and restarts a node that is killed. Ctrl-C stops the servers and deletes the data.`
}

// A demo is a cluster of child processes.
type demo struct {
	dir   string
	key   *transport.Key
	nodes []*demoNode // in order of ID, from 1

	mu  sync.Mutex // orders the output
	out *session.Session
}

func (c *demoCommand) Run(s *session.Session) (err error) {
	if c.RestartDelay < 0 {
		return exit.Misused("--restart-delay %v: the duration must not be negative", c.RestartDelay)
	}
	ends := []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT}
	if !signal.Ignored(syscall.SIGHUP) {
		ends = append(ends, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), ends...)
	defer stop()
	signal.Ignore(syscall.SIGPIPE) // a closed output must not skip the cleanup

	d := &demo{out: s}
	if d.dir, err = os.MkdirTemp("", "weensydb-demo-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.close()) }()
	if err := d.start(ctx); ctx.Err() != nil {
		return nil
	} else if err != nil {
		return err
	}
	leader := d.leader(ctx)
	if err := s.Say(d.instructions(leader), nil); err != nil {
		return exit.Ended(err)
	}
	var running sync.WaitGroup
	for _, n := range d.nodes {
		running.Go(func() { d.supervise(ctx, n, c.RestartDelay) })
	}
	d.followLeader(ctx, leader)
	running.Wait()
	return nil
}

func (d *demo) keyFile() string { return filepath.Join(d.dir, "cluster.key") }

func (d *demo) say(format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.out.Say(fmt.Sprintf(format, args...), nil) // the cluster is useful without its output
}

// start creates the cluster and waits until all nodes vote.
func (d *demo) start(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, demoStartTimeout)
	defer cancel()
	for range demoNodes {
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
	for i, n := range d.nodes {
		n.configure(uint64(i+1), d.keyFile(), d.nodes)
		if err := n.start(); err != nil {
			return err
		}
	}
	for ready := (goal{voters: demoNodes, keys: d.key.Fingerprints()}); ; {
		if status, err := d.status(ctx, d.nodes[0]); err == nil && ready.missing(status) == nil {
			return nil
		}
		for _, n := range d.nodes {
			if n.hasExited() {
				return fmt.Errorf("node %d did not start (%v): %s", n.id, n.cmd.ProcessState, n.lastLogLine())
			}
		}
		if !sleep(ctx, demoStartPoll) {
			return fmt.Errorf("the cluster did not form within %v: %s", demoStartTimeout, d.nodes[0].lastLogLine())
		}
	}
}

func (d *demo) status(ctx context.Context, n *demoNode) (cluster.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, demoCallTimeout)
	defer cancel()
	return cluster.Admin{Addr: n.peer, Key: d.key}.Status(ctx)
}

// leader returns the leader as the first reachable node knows it, or 0.
func (d *demo) leader(ctx context.Context) uint64 {
	for _, n := range d.nodes {
		if status, err := d.status(ctx, n); err == nil {
			return status.Leader
		}
	}
	return 0
}

// followLeader reports each change of leader until ctx ends.
func (d *demo) followLeader(ctx context.Context, known uint64) {
	for sleep(ctx, demoLeaderPoll) {
		switch leader := d.leader(ctx); {
		case leader == known || ctx.Err() != nil:
		case leader == 0:
			known = leader
			d.say("there is no leader")
		default:
			known = leader
			d.say("node %d is the leader", leader)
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
		if !sleep(ctx, demoStartPoll) { // Ctrl-C may reach the node first
			return
		}
		switch state := n.cmd.ProcessState; {
		case state.ExitCode() == exit.CodeUsage:
			d.say("node %d has stopped for good: %s", n.id, n.lastLogLine())
			return
		case delay == 0:
			d.say("node %d has stopped (%v)", n.id, state)
			return
		default:
			d.say("node %d has stopped (%v); restarting it in %v", n.id, state, delay)
		}
		if !sleep(ctx, delay) {
			return
		}
		if err := n.start(); err != nil {
			d.say("cannot restart node %d: %v", n.id, err)
			return
		}
		d.say("restarted node %d as process %d", n.id, n.cmd.Process.Pid)
	}
}

// close stops the nodes and deletes their data.
func (d *demo) close() error {
	for _, n := range d.nodes {
		n.close()
	}
	return os.RemoveAll(d.dir)
}

func (d *demo) instructions(leaderID uint64) string {
	var text strings.Builder
	fmt.Fprintf(&text, "A cluster of %d nodes is running. Its data and logs are in %s.\n\n", demoNodes, textio.Line(d.dir))
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "  NODE\tPID\tROLE\tMEMCACHE\tWEENSY\tHTTP\tCLUSTER")
	leader, all := d.nodes[0], []string(nil)
	for _, n := range d.nodes {
		role := cluster.Follower
		if n.id == leaderID {
			leader, role = n, cluster.Leader
		}
		all = append(all, n.memcache)
		fmt.Fprintf(w, "  %d\t%d\t%s\t%s\t%s\t%s\t%s\n", n.id, n.cmd.Process.Pid, role, n.memcache, n.weensy, n.http, n.peer)
	}
	w.Flush()
	survivor, program := d.nodes[leader.id%demoNodes], textio.ShellJoin(os.Args[0])
	fmt.Fprintf(&text, `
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
		survivor.peer, textio.ShellJoin(d.keyFile()), sleepCommand())
	return text.String()
}

// sleep waits for d, and reports whether ctx is still live.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
