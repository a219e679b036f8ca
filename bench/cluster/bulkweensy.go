//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"weensydb/internal/base/chans"
)

// A bulkWeensy runs one turn of -bulk with WeensyDB.
type bulkWeensy struct {
	*weensyCluster
	b *benchmark
}

// newBulkWeensy uses the build under test if program is empty.
func (b *benchmark) newBulkWeensy(g group, program string) *bulkWeensy {
	c := b.newWeensy(b.programs.Memory)
	c.group = g
	c.program = cmp.Or(program, c.program)
	return &bulkWeensy{c, b}
}

func (w *bulkWeensy) measure(ctx context.Context, path string, s *span) (err error) {
	s.result.items = w.b.data.keys
	if path == archivePath {
		return w.restoreArchive(ctx, s)
	}
	if path != restorePath {
		w.backup = w.b.backupFile()
	}
	if err := w.create(ctx); err != nil {
		return err
	}
	if _, err := w.admin(ctx, "shard", "enable"); err != nil {
		return err
	}
	assignRoles("", w.nodes)
	if path == clientsPath {
		if s.clients, err = w.b.newBulkClients(ctx, w.dialFirst(ctx)); err != nil {
			return err
		}
	}
	if err := s.awaitIdle(ctx); err != nil {
		return err
	}
	switch path {
	case restorePath:
		err = w.restore(ctx, s)
	case followerPath:
		err = w.replaceFollower(ctx, s)
	default:
		err = w.moveHalf(ctx, s)
	}
	if err != nil {
		return err
	}
	if err := s.end(ctx); err != nil {
		return err
	}
	status, err := w.status(ctx)
	if err != nil {
		return err
	}
	first := status.of(w.nodes[0])
	if first.ID != status.Leader {
		return errLeaderChanged
	}
	s.result.memoryLimit = first.Memory
	return w.b.data.checkValues(ctx, w.dialFirst(ctx), original)
}

var errLeaderChanged = fmt.Errorf("%w: the leader has changed", errFinal)

func (w *bulkWeensy) dialFirst(ctx context.Context) func() (connection, error) {
	return func() (connection, error) { return dialPlain(ctx, w.nodes[0].client, &memcacheSyntax) }
}

func (w *bulkWeensy) restore(ctx context.Context, s *span) error {
	if err := s.begin(ctx); err != nil {
		return err
	}
	err := s.run(ctx, w.program, "cluster", "restore", w.b.backupFile(),
		"--cluster", w.nodes[0].advertised, "--cluster-key", w.keyFile())
	if err != nil {
		return err
	}
	return s.await(ctx, func() error { return weensyItems.expect(w.b.data.keys, w.nodes...) })
}

// scrapePause limits the share of the coordinator's CPU time that its metrics take, at about 2 ms for a scrape.
const scrapePause = 50 * time.Millisecond

// moveHalf adds a shard. The span begins when its two learners are promoted, which is one change of membership.
func (w *bulkWeensy) moveHalf(ctx context.Context, s *span) error {
	founder, err := w.grow(ctx, "--shard", "1")
	if err != nil {
		return err
	}
	if err := w.awaitRole(ctx, founder, "leader"); err != nil {
		return err
	}
	for range voters - 1 {
		if _, err := w.grow(ctx, "--shard", "1"); err != nil {
			return err
		}
	}
	assignRoles("source-", w.nodes[:voters])
	assignRoles("target-", w.nodes[voters:])
	if err := w.awaitRole(ctx, w.nodes[voters+1], "follower"); err != nil {
		return err
	}
	if err := s.begin(ctx); err != nil {
		return err
	}
	return s.await(ctx, func() error {
		m, err := metricsOf(w.nodes[0])
		switch {
		case err != nil:
			return err
		case !m.hasRole("leader"):
			return errLeaderChanged
		case m["shard_moving"] == 1:
			chans.Sleep(ctx, scrapePause)
			return errors.New("slots are moving")
		}
		s.result.items, err = weensyItems.expectHalves(w.b.data.keys, w.nodes)
		return err
	})
}

func (w *bulkWeensy) awaitRole(ctx context.Context, n *node, role string) error {
	return w.await(ctx, minPoll/2, func() error {
		m, err := metricsOf(n)
		if err == nil && !m.hasRole(role) {
			return fmt.Errorf("%s is not a %s", n.name, role)
		}
		return err
	})
}

// downtime is how long a follower is absent. A leader does not replace a member that has answered recently.
const downtime = 2 * time.Second

func (w *bulkWeensy) replaceFollower(ctx context.Context, s *span) error {
	n := w.nodes[voters-1]
	n.role = "new-node"
	n.End(syscall.SIGKILL)
	n.Process = nil
	killed := time.Now()
	if err := os.RemoveAll(n.dir); err != nil {
		return err
	}
	logged := dataSet{int(w.b.logged * float64(w.b.data.keys)), w.b.data.size}
	if err := logged.store(ctx, w.nodes[0], &memcacheSyntax, original); err != nil {
		return err
	}
	if err := s.awaitIdle(ctx); err != nil {
		return err
	}
	leader, err := metricsOf(w.nodes[0])
	if err != nil {
		return err
	}
	chans.Sleep(ctx, downtime-time.Since(killed)) // await reports an interruption
	if err := s.begin(ctx); err != nil {
		return err
	}
	if err := w.start(n); err != nil {
		return err
	}
	if err := s.profile(ctx, n); err != nil {
		return err
	}
	return s.await(ctx, func() error {
		if err := checkReady(n); err != nil {
			return err
		}
		m, err := metricsOf(n)
		if err != nil {
			return err
		}
		if !m.hasRole("follower") || m["cluster_applied_index"] < leader["cluster_commit_index"] {
			return errors.New("the new node has not caught up")
		}
		return weensyItems.expect(w.b.data.keys, w.nodes...)
	})
}

func (w *bulkWeensy) restoreArchive(ctx context.Context, s *span) error {
	file := filepath.Join(w.dir, "restored.backup")
	if err := s.begin(ctx); err != nil {
		return err
	}
	if err := s.run(ctx, w.program, "archive", "restore", w.b.archiveDir(), file, "--latest"); err != nil {
		return err
	}
	if err := s.end(ctx); err != nil {
		return err
	}
	n, err := w.add()
	if err != nil {
		return err
	}
	if err := w.command(ctx, "restore", file, n.dir); err != nil {
		return err
	}
	if err := w.serveAlone(ctx, n); err != nil {
		return err
	}
	if err := weensyItems.expect(w.b.data.keys, n); err != nil {
		return err
	}
	return w.b.data.checkValues(ctx, w.dialFirst(ctx), overwritten)
}

// serveAlone starts the first node as a single server, and waits until it is ready.
func (w *bulkWeensy) serveAlone(ctx context.Context, n *node, flags ...string) error {
	single := singleNode{w.weensyCluster}
	return single.serve(ctx, n, flags...)
}
