//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/bench/slow"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/freeport"
	"weensydb/internal/clients/load"
)

const (
	voters   = 3
	patience = 3 * time.Minute // for a cluster to reach an expected state
	logLines = 10              // of each node, in an error
)

// A node is one server process of a cluster.
type node struct {
	*rival.Process // nil before the first start
	name           string
	role           string // in the report of -bulk
	client, peer   string // addresses
	advertised     string // where the other nodes reach peer
	http           string // only WeensyDB listens here
	dir            string // of its data
	args           []string
	host           *slow.Host // nil on loopback
	disk           *slow.Disk // nil unless it has its own
}

// A group is the processes, ports and data directory of a cluster.
type group struct {
	name     string
	dir      string
	logs     io.Writer
	network  *slow.Network                        // between the nodes; nil for plain loopback
	hosts    *slow.Hosts                          // if not nil, each node has its own network namespace
	mount    func(dir string) (*slow.Disk, error) // if not nil, each node has its own disk
	nodes    []*node
	releases []func()
	pinned   bool // see -pin

	certificate string // the file of a single server with TLS, including its key; or empty
}

func (b *benchmark) newGroup(name, dir string) group {
	return group{
		name: name, dir: filepath.Join(b.dir, dir), logs: b.logs, network: b.network, hosts: b.hosts, mount: b.mount,
		certificate: b.certificate, pinned: b.pinned,
	}
}

// add gives a new node its addresses and its directory.
func (g *group) add() (*node, error) {
	n := &node{name: fmt.Sprint("node", len(g.nodes)+1)}
	if err := cmp.Or(g.assignAddresses(n), g.assignDir(n)); err != nil {
		return nil, err
	}
	g.nodes = append(g.nodes, n)
	var err error
	n.advertised, err = g.route(n.peer)
	return n, err
}

// route returns the address at which other nodes reach a listener.
func (g *group) route(addr string) (string, error) {
	if g.network == nil {
		return addr, nil
	}
	return g.network.Proxy(addr)
}

func (g *group) assignAddresses(n *node) (err error) {
	if g.hosts != nil {
		if n.host, err = g.hosts.Add(); err != nil {
			return err
		}
		n.client, n.http, n.peer = n.host.ClientIP+":7001", n.host.ClientIP+":7002", n.host.PeerIP+":7003"
		return nil
	}
	for _, addr := range []*string{&n.client, &n.peer, &n.http} {
		reserved, release, err := freeport.Reserve()
		if err != nil {
			return err
		}
		*addr, g.releases = reserved, append(g.releases, release)
	}
	return nil
}

func (g *group) assignDir(n *node) (err error) {
	n.dir = filepath.Join(g.dir, n.name)
	if g.mount == nil {
		return nil
	}
	if err := os.MkdirAll(n.dir, 0o700); err != nil {
		return err
	}
	if n.disk, err = g.mount(n.dir); err != nil {
		return err
	}
	g.releases = append(g.releases, n.disk.Close)
	n.dir = filepath.Join(n.disk.Dir, "data")
	return nil
}

// start starts or restarts a node.
func (g *group) start(n *node) (err error) {
	args := n.args
	if n.host != nil {
		args = n.host.Command(args...)
	}
	launch := func() error {
		n.Process, err = rival.Launch(args, g.logs)
		return err
	}
	if g.pinned {
		return rival.On(0, launch)
	}
	return launch()
}

// stop kills the nodes and deletes their data. It appends the end of each log to a non-nil *failure.
func (g *group) stop(failure *error) {
	for _, n := range g.nodes {
		if n.Process == nil {
			continue
		}
		n.End(syscall.SIGKILL)
		if log := strings.TrimSpace(n.Log()); *failure != nil && log != "" {
			lines := strings.Split(log, "\n")
			*failure = fmt.Errorf("%w\n\n%s %s:\n%s", *failure, g.name, n.name, strings.Join(lines[max(0, len(lines)-logLines):], "\n"))
		}
	}
	for _, release := range g.releases {
		release()
	}
	os.RemoveAll(g.dir)
}

// await calls check until it succeeds, a node exits or patience runs out.
func (g *group) await(ctx context.Context, interval time.Duration, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		err := check()
		if err == nil {
			return nil
		}
		if err := g.checkRunning(); err != nil {
			return err
		}
		if !chans.Sleep(ctx, interval) {
			return fmt.Errorf("%s: %w: %w", g.name, ctx.Err(), err)
		}
	}
}

// checkRunning fails if a node has exited.
func (g *group) checkRunning() error {
	for _, n := range g.nodes {
		if n.Process != nil && chans.IsClosed(n.Exited()) {
			return fmt.Errorf("%s %s has exited", g.name, n.name)
		}
	}
	return nil
}

// follower returns a node other than the leader.
func (g *group) follower(leader *node) *node {
	if g.nodes[0] == leader {
		return g.nodes[1]
	}
	return g.nodes[0]
}

// cpuTime returns the CPU time that all nodes have used.
func (g *group) cpuTime() (sum time.Duration, err error) {
	for _, n := range g.nodes {
		used, err := load.ProcessorTime(n.PID())
		if err != nil {
			return 0, fmt.Errorf("%s %s: %w", g.name, n.name, err)
		}
		sum += used
	}
	return sum, nil
}
