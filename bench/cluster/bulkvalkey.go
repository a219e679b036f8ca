//go:build linux

package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
)

// valkeySettings save CPU time, and let a replica load while its primary is still sending.
const valkeySettings = "--rdbcompression no --rdbchecksum no --hz 100 " +
	"--repl-diskless-sync yes --repl-diskless-sync-delay 0 --repl-diskless-load swapdb " +
	"--client-output-buffer-limit replica 0 0 0 --auto-aof-rewrite-percentage 0"

// A bulkValkey runs one turn of -bulk with Valkey.
type bulkValkey struct {
	group
	b       *benchmark
	durable bool
	public  map[*node]string // where the other nodes reach the client port, which also serves replication
}

func (v *bulkValkey) measure(ctx context.Context, path string, s *span) (err error) {
	s.result.items = v.b.data.keys
	if err := v.addNodes(voters); err != nil {
		return err
	}
	assignRoles("", v.nodes)
	name := "dump.rdb"
	if v.durable {
		name = "appendonly.aof" // the dump becomes the base of the log, without a rewrite
	}
	if err := os.Link(v.b.dumpFile(), filepath.Join(v.nodes[0].dir, name)); err != nil {
		return err
	}
	dial := func() (connection, error) { return dialPlain(ctx, v.nodes[voters-1].client, &respSyntax) }
	switch path {
	case restorePath:
		err = v.restore(ctx, s)
	case followerPath:
		err = v.addReplica(ctx, s)
	default:
		dial = func() (connection, error) { return dialRedirected(ctx, v.nodes[0], v.nodes[voters]) }
		err = v.createCluster(ctx)
		if err == nil && path == clientsPath {
			s.clients, err = v.b.newBulkClients(ctx, dial)
		}
		if err == nil {
			err = v.moveHalf(ctx, s)
		}
	}
	if err != nil {
		return err
	}
	if err := s.end(ctx); err != nil {
		return err
	}
	return v.b.data.checkValues(ctx, dial, original)
}

// addNodes prepares servers without starting them.
func (v *bulkValkey) addNodes(count int) error {
	if v.public == nil {
		v.public = map[*node]string{}
	}
	for range count {
		n, err := v.add()
		if err != nil {
			return err
		}
		if err := os.MkdirAll(n.dir, 0o700); err != nil {
			return err
		}
		if v.public[n], err = v.route(n.client); err != nil {
			return err
		}
		n.args = []string{v.b.programs.Valkey, "--bind", "127.0.0.1", "--port", portOf(n.client), "--dir", n.dir,
			"--logfile", "/dev/stderr", "--save", ""}
		n.args = append(n.args, strings.Fields(valkeySettings)...)
		if v.durable {
			n.args = append(n.args, "--appendonly", "yes", "--appendfsync", "always")
		}
	}
	return nil
}

// launch starts servers one by one, and waits until each has loaded its data.
func (v *bulkValkey) launch(ctx context.Context, nodes ...*node) error {
	for _, n := range nodes {
		n.args = append(n.args, strings.Fields(v.b.valkeyFlags)...)
		if err := v.start(n); err != nil {
			return err
		}
		err := v.await(ctx, minPoll, func() error { return expectValkey(n, "INFO persistence", "loading:0") })
		if err != nil {
			return err
		}
	}
	return nil
}

// replicate makes servers replicas of the first. The command connects at once, while the setting waits for a timer.
func (v *bulkValkey) replicate(replicas ...*node) error {
	for _, n := range replicas {
		if _, err := askValkey(n, "REPLICAOF 127.0.0.1 "+portOf(v.public[v.nodes[0]])); err != nil {
			return err
		}
	}
	return nil
}

// checkReplicas fails unless each has so many items, and if it is durable, its append-only file.
func (v *bulkValkey) checkReplicas(items int, replicas ...*node) error {
	want := []string{"master_link_status:up"}
	if v.durable {
		want = append(want, "aof_enabled:1", "aof_rewrite_in_progress:0", "aof_rewrite_scheduled:0",
			"aof_last_bgrewrite_status:ok")
	}
	for _, n := range replicas {
		if err := expectValkey(n, "INFO replication persistence", want...); err != nil {
			return err
		}
	}
	return valkeyItems.expect(items, replicas...)
}

func (v *bulkValkey) restore(ctx context.Context, s *span) error {
	primary, replicas := v.nodes[0], v.nodes[1:]
	// Without a delay, the second replica would wait for the end of the first one's transfer.
	primary.args = append(primary.args, "--repl-diskless-sync-delay", "5", "--repl-diskless-sync-max-replicas", "2")
	if err := v.launch(ctx, replicas...); err != nil {
		return err
	}
	if err := s.begin(ctx); err != nil {
		return err
	}
	if err := v.launch(ctx, primary); err != nil {
		return err
	}
	if err := v.replicate(replicas...); err != nil {
		return err
	}
	return s.await(ctx, func() error { return v.checkReplicas(v.b.data.keys, replicas...) })
}

func (v *bulkValkey) addReplica(ctx context.Context, s *span) error {
	old, n := v.nodes[1], v.nodes[2]
	n.role = "new-node"
	if err := v.launch(ctx, v.nodes[0], old); err != nil {
		return err
	}
	if err := v.replicate(old); err != nil {
		return err
	}
	if err := v.await(ctx, minPoll, func() error { return v.checkReplicas(v.b.data.keys, old) }); err != nil {
		return err
	}
	if err := s.awaitIdle(ctx); err != nil {
		return err
	}
	if err := s.begin(ctx); err != nil {
		return err
	}
	if err := v.launch(ctx, n); err != nil {
		return err
	}
	if err := v.replicate(n); err != nil {
		return err
	}
	return s.await(ctx, func() error { return v.checkReplicas(v.b.data.keys, n) })
}
