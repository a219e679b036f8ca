//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weensydb/client"
)

// The names of the build under test.
const (
	ours   = "WeensyDB"
	leased = "WeensyDB with leases"
)

// A weensyCluster is a WeensyDB cluster with default settings, administered by its command line.
type weensyCluster struct {
	group
	program, memory string
	voters          int    // of shard 0
	backup          string // that the first node starts with, or empty
	pprof           bool
	leaseReads      bool
}

func (b *benchmark) newWeensy(memory string) *weensyCluster {
	return &weensyCluster{
		group:   b.newGroup(ours, "ours"),
		program: b.programs.WeensyDB, memory: memory, voters: voters, pprof: b.profiles != "", leaseReads: b.leaseReads,
	}
}

// newBaseline returns a cluster of the -baseline program, with default settings.
func (b *benchmark) newBaseline() *weensyCluster {
	c := b.newWeensy(b.programs.Memory)
	c.name = "baseline"
	c.dir = filepath.Join(b.dir, "baseline")
	c.program = b.baseline
	c.leaseReads = false
	return c
}

// newLeased returns the cluster that -latency measures with --lease-reads.
func (b *benchmark) newLeased() *weensyCluster {
	c := b.newWeensy(b.programs.Memory)
	c.name = leased
	c.dir = filepath.Join(b.dir, "leased")
	c.leaseReads = true
	return c
}

// hasLeaseReads reports whether a build of WeensyDB has the flag --lease-reads.
func hasLeaseReads(program string) bool {
	help, _ := exec.Command(program, "serve", "--help").Output() // starting the nodes reports a broken program
	return strings.Contains(string(help), "--lease-reads")
}

func (c *weensyCluster) processes() *group { return &c.group }

func (c *weensyCluster) keyFile() string { return filepath.Join(c.dir, "cluster.key") }

func (c *weensyCluster) create(ctx context.Context) error {
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return err
	}
	for range c.voters {
		if _, err := c.grow(ctx); err != nil {
			return err
		}
		if len(c.nodes) == 1 { // the others join through it
			if _, err := c.leader(ctx); err != nil {
				return err
			}
		}
	}
	_, err := c.leader(ctx)
	return err
}

// grow starts a new node, which founds the cluster or joins it.
func (c *weensyCluster) grow(ctx context.Context, flags ...string) (*node, error) {
	n, err := c.add()
	if err != nil {
		return nil, err
	}
	n.args = []string{c.program, "serve", "--dir", n.dir, "--memory", c.memory, "--memcache", n.client, "--weensy", "",
		"--http", n.http, "--cluster", n.peer, "--advertise", n.advertised, "--cluster-key", c.keyFile()}
	if n.host != nil {
		n.args = append(n.args, "--insecure")
	}
	if c.leaseReads {
		n.args = append(n.args, "--lease-reads")
	}
	if n.args = append(n.args, flags...); c.pprof {
		n.args = append(n.args, "--pprof")
	}
	if len(c.nodes) > 1 {
		n.args = append(n.args, "--join", c.nodes[0].advertised)
	} else if err := c.found(ctx, n); err != nil {
		return nil, err
	}
	return n, c.start(n)
}

// found prepares the directory of the first node.
func (c *weensyCluster) found(ctx context.Context, n *node) error {
	args := []string{"init", "--dir", n.dir, "--advertise", n.advertised}
	if c.backup != "" {
		args = append(args, "--memory", c.memory)
		if err := c.command(ctx, "restore", c.backup, n.dir); err != nil {
			return err
		}
	}
	_, err := c.admin(ctx, args...)
	return err
}

// command runs the program, and discards its output unless it fails.
func (c *weensyCluster) command(ctx context.Context, args ...string) error {
	out, err := exec.CommandContext(ctx, c.program, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("weensydb %s: %w: %s", args[0], err, strings.TrimSpace(string(out)))
	}
	return nil
}

// admin runs "weensydb cluster" against the first node.
func (c *weensyCluster) admin(ctx context.Context, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, c.program, slices.Concat([]string{"cluster"}, args, []string{"--cluster", c.nodes[0].peer, "--cluster-key", c.keyFile()})...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("weensydb cluster %s: %w: %s", args[0], err, strings.TrimSpace(stderr.String()))
	}
	return out, nil
}

// status is the part of "weensydb cluster status --json" that the benchmark uses.
type status struct {
	Leader uint64
	Nodes  []nodeStatus

	Shards []struct{ Slots int }
	Moving bool
}

type nodeStatus struct {
	ID, Term, Commit, Applied uint64
	Address                   string
	Ready, Voter, Changing    bool
	Items                     int
	Memory                    int64
	Snapshots                 int `json:"snapshots_received"`
}

// of returns the status of n, which is zero if n is not a member.
func (s status) of(n *node) nodeStatus {
	if i := slices.IndexFunc(s.Nodes, func(m nodeStatus) bool { return m.Address == n.advertised }); i >= 0 {
		return s.Nodes[i]
	}
	return nodeStatus{}
}

func (c *weensyCluster) status(ctx context.Context, args ...string) (s status, err error) {
	out, err := c.admin(ctx, append([]string{"status", "--json"}, args...)...)
	if err == nil {
		err = json.Unmarshal(out, &s)
	}
	return s, err
}

// leader waits until all voters are ready and have caught up.
func (c *weensyCluster) leader(ctx context.Context) (leader *node, err error) {
	err = c.await(ctx, 20*time.Millisecond, func() error {
		s, err := c.status(ctx, "--wait", fmt.Sprint(min(len(c.nodes), c.voters)))
		if err != nil {
			return err
		}
		for _, leader = range c.nodes {
			if s.Leader != 0 && s.of(leader).ID == s.Leader {
				return nil
			}
		}
		return errors.New("no leader")
	})
	return leader, err
}

// addresses returns the client addresses of the voters, as client.Config.Addr takes them.
func (c *weensyCluster) addresses() string {
	var all []string
	for _, n := range c.nodes[:voters] {
		all = append(all, n.client)
	}
	return strings.Join(all, ",")
}

func (c *weensyCluster) tidy(context.Context, *node) error { return nil }

func (c *weensyCluster) dial(_ context.Context, addr string) (connection, error) {
	db, err := client.Open(client.Config{Addr: addr, Conns: 1})
	return weensyConnection{db}, err
}

// withDefaultConns returns s with clients that have their default number of connections. For etcd, that is one.
func withDefaultConns(s system) system {
	if c, ok := s.(*weensyCluster); ok {
		return pooledCluster{c}
	}
	return s
}

type pooledCluster struct{ *weensyCluster }

func (pooledCluster) dial(_ context.Context, addr string) (connection, error) {
	db, err := client.Open(client.Config{Addr: addr})
	return weensyConnection{db}, err
}

type weensyConnection struct{ *client.Client }

func (c weensyConnection) set(ctx context.Context, key string, value []byte) error {
	return c.Set(ctx, key, value)
}

func (c weensyConnection) get(ctx context.Context, key string) ([]byte, error) {
	item, err := c.Get(ctx, key)
	return item.Value, err
}

func (c weensyConnection) update(ctx context.Context, keys [2]string, values [2][]byte) error {
	return c.Update(ctx, keys[:], func(tx *client.Tx) error {
		for i, key := range keys {
			if _, err := tx.Get(key); err != nil { // makes the write conditional
				return err
			}
			if err := tx.Set(key, values[i]); err != nil {
				return err
			}
		}
		return nil
	})
}

func (c weensyConnection) lockCycle(ctx context.Context, name string) error {
	grant, err := c.Mutex(name).Lock(ctx)
	if err != nil {
		return err
	}
	return grant.Unlock(ctx)
}
