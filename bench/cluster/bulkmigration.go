//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// valkeyID returns the cluster's name for node i.
func valkeyID(i int) string { return fmt.Sprintf("%040x", i+1) }

// createCluster starts two primaries with two replicas each. The first has all slots.
func (v *bulkValkey) createCluster(ctx context.Context) error {
	if err := v.addNodes(voters); err != nil {
		return err
	}
	assignRoles("source-", v.nodes[:voters])
	assignRoles("target-", v.nodes[voters:])
	for _, n := range v.nodes {
		n.args = append(n.args, "--cluster-enabled", "yes", "--cluster-port", portOf(n.peer),
			"--cluster-announce-ip", "127.0.0.1", "--cluster-announce-port", portOf(v.public[n]),
			"--cluster-announce-bus-port", portOf(n.advertised),
			"--cluster-allow-replica-migration", "no", "--cluster-replica-no-failover", "yes")
		if err := os.WriteFile(filepath.Join(n.dir, "nodes.conf"), v.clusterConfig(n), 0o600); err != nil {
			return err
		}
	}
	if err := v.launch(ctx, v.nodes...); err != nil {
		return err
	}
	return v.await(ctx, 50*time.Millisecond, func() error {
		for _, n := range v.nodes {
			if err := expectValkey(n, "CLUSTER INFO", "cluster_state:ok"); err != nil {
				return err
			}
		}
		if err := v.checkReplicas(v.b.data.keys, v.nodes[1:voters]...); err != nil {
			return err
		}
		return v.checkReplicas(0, v.nodes[voters+1:]...)
	})
}

// clusterConfig returns the nodes.conf of a node, which saves the time that gossip needs to form the cluster.
func (v *bulkValkey) clusterConfig(own *node) (config []byte) {
	for i, n := range v.nodes {
		shard := i / voters
		primary := valkeyID(shard * voters)
		role := "slave " + primary
		if i%voters == 0 {
			role = "master -"
		}
		if n == own {
			role = "myself," + role
		}
		config = fmt.Appendf(config, "%s %s@%s,,shard-id=%s %s 0 0 %d connected",
			valkeyID(i), v.public[n], portOf(n.advertised), primary, role, shard+1)
		if i == 0 {
			config = append(config, " 0-16383"...)
		}
		config = append(config, '\n')
	}
	return append(config, "vars currentEpoch 2 lastVoteEpoch 0\n"...)
}

// moveHalf uses the atomic slot migration of Valkey 9.
func (v *bulkValkey) moveHalf(ctx context.Context, s *span) error {
	source := v.nodes[0]
	if err := s.awaitIdle(ctx); err != nil {
		return err
	}
	if err := s.begin(ctx); err != nil {
		return err
	}
	if _, err := askValkey(source, "CLUSTER MIGRATESLOTS SLOTSRANGE 8192 16383 NODE "+valkeyID(voters)); err != nil {
		return err
	}
	return s.await(ctx, func() error {
		migration, err := askValkey(source, "CLUSTER GETSLOTMIGRATIONS")
		switch {
		case err != nil:
			return err
		case strings.Contains(migration, "\nstate\nfailed\n"):
			return fmt.Errorf("%w: %s", errFinal, strings.Fields(migration))
		case !strings.Contains(migration, "\nstate\nsuccess\n"):
			return errors.New("slots are moving")
		}
		s.result.items, err = valkeyItems.expectHalves(v.b.data.keys, v.nodes)
		return err
	})
}
