//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"weensydb/client"
	"weensydb/internal/base/chans"
	"weensydb/internal/clients/load"
)

const (
	largeValue   = 1000 // bytes
	itemOverhead = 34   // bytes of memory per item, beyond its key and such a value
	minRoom      = 56 << 20
	maxBuffers   = 512 << 20
	catchUpPoll  = 250 * time.Millisecond
)

// A largeCluster is a WeensyDB cluster whose items nearly fill its memory.
type largeCluster struct {
	*weensyCluster
	data  dataSet
	limit int64 // --memory
}

// measureRecovery measures catch-up and failover on a new cluster, and prints their tables.
func (b *benchmark) measureRecovery(ctx context.Context) (err error) {
	data := dataSet{keys: b.megabytes * (1e6 / largeValue), size: largeValue}
	need := float64(data.keys) * (keySize + largeValue + itemOverhead)
	room := max(int64(need/b.full), minRoom)
	mebibytes := (room+min(room/7, maxBuffers))>>20 + 1 // an eighth of --memory is for connection buffers
	c := largeCluster{b.newWeensy(fmt.Sprint(mebibytes, "MiB")), data, mebibytes << 20}
	defer c.stop(&err)
	if err := c.create(ctx); err != nil {
		return err
	}
	fmt.Fprintf(b.progress, "storing %d MB\n", b.megabytes)
	began := time.Now()
	if err := fill(ctx, c, data); err != nil {
		return err
	}
	fmt.Fprintf(b.out, "\n%s items with incompressible values of %s bytes, stored in %.1f s, take %.0f%% of the memory for items with `--memory %s`.\n",
		load.Number(float64(data.keys), 0), load.Number(largeValue, 0), time.Since(began).Seconds(), 100*need/float64(room), c.memory)
	if b.catchUp {
		if err := b.measureCatchUp(ctx, c); err != nil {
			return fmt.Errorf("catch-up: %w", err)
		}
	}
	if b.failover {
		if err := b.measureFailover(ctx, c); err != nil {
			return fmt.Errorf("failover: %w", err)
		}
	}
	return nil
}

// measureCatchUp adds a fourth node while the callers overwrite items, and removes it afterwards.
func (b *benchmark) measureCatchUp(ctx context.Context, c largeCluster) error {
	leader, err := c.leader(ctx)
	if err != nil {
		return err
	}
	p, err := newPool(ctx, c, leader.client, b.callers, b.connections, c.data)
	if err != nil {
		return err
	}
	defer p.close()
	fmt.Fprintln(b.progress, "adding a node")
	t := p.start(ctx, (*caller).set)
	chans.Sleep(ctx, b.plan.Warm) // measure reports an interruption
	t.take()
	before, beforeErr := t.measure(ctx, 2*b.plan.Length)
	joined, joinErr := c.join(ctx, leader)
	during, duringErr := t.measure(ctx, 0)
	if err := cmp.Or(beforeErr, t.stop(), joinErr, duringErr); err != nil {
		return err
	}
	b.printHead("Catch-up", "Duration, s", "Sets/s", "p50, ms", "p99, ms", "Longest, ms")
	for i, r := range []load.Result{before, during} {
		b.printRow([]string{"before", "while the new node catches up"}[i], load.Number(r.Seconds, 1), load.Number(r.Rate, 0),
			load.Number(p50(r), 2), load.Number(p99(r), 2), load.Number(r.Latency.Most/1000, 0))
	}
	fmt.Fprintf(b.out, "\nSnapshots that the new node received: %d.\n", joined.Snapshots)
	b.printHead("Node", "Peak resident memory, MiB", "Peak : `--memory`")
	for i, n := range c.nodes {
		role := "follower"
		if n == leader {
			role = "leader"
		} else if i == voters {
			role = "new node"
		}
		_, peak, err := n.Resident()
		if err != nil {
			return err
		}
		b.printRow(role, load.Number(float64(peak>>20), 0), load.Number(float64(peak)/float64(c.limit), 2))
	}
	if _, err := c.admin(ctx, "remove", fmt.Sprint(joined.ID)); err != nil {
		return err
	}
	c.nodes[voters].End(syscall.SIGKILL)
	c.nodes = c.nodes[:voters]
	return nil
}

// join starts a new node and waits until it has every item, and has applied what the leader
// had committed one poll earlier. Under load its lag need never be zero.
func (c largeCluster) join(ctx context.Context, leader *node) (joined nodeStatus, err error) {
	n, err := c.grow(ctx)
	if err != nil {
		return joined, err
	}
	var committed uint64
	err = c.await(ctx, catchUpPoll, func() error {
		s, err := c.status(ctx)
		if err != nil {
			return err
		}
		goal := committed
		joined, committed = s.of(n), s.of(leader).Commit
		if goal == 0 || !joined.Ready || joined.Applied < goal || joined.Items != c.data.keys {
			return fmt.Errorf("the new node has %d items and has applied entry %d of %d, after %d snapshots", joined.Items, joined.Applied, committed, joined.Snapshots)
		}
		return nil
	})
	return joined, err
}

// measureFailover kills and restarts the leader several times.
func (b *benchmark) measureFailover(ctx context.Context, c largeCluster) error {
	var outages, restarts load.Sample
	for kill := range b.kills {
		leader, err := c.leader(ctx)
		if err != nil {
			return err
		}
		outage, err := b.killLeader(ctx, c, leader)
		if err != nil {
			return err
		}
		began := time.Now()
		if err := c.start(leader); err != nil {
			return err
		}
		if _, err := c.leader(ctx); err != nil {
			return err
		}
		outages, restarts = append(outages, outage.Seconds()), append(restarts, time.Since(began).Seconds())
		fmt.Fprintf(b.progress, "kill %d: writes resumed after %.2f s\n", kill+1, outage.Seconds())
		if err := c.checkItems(ctx); err != nil {
			return err
		}
	}
	b.printHead(fmt.Sprintf("Failover, %d kills", b.kills), "Duration, s")
	b.printRow("from SIGKILL of the leader to the next acknowledged write", outages.Show(2))
	b.printRow("from its restart until it has caught up", restarts.Show(2))
	return nil
}

// killLeader kills the leader under load, and returns the time until a write that began after
// its death is acknowledged. A write may have an unknown outcome; any other error is a failure.
func (b *benchmark) killLeader(ctx context.Context, c largeCluster, leader *node) (time.Duration, error) {
	p, err := newPool(ctx, c, c.addresses(), b.callers, b.connections, c.data)
	if err != nil {
		return 0, err
	}
	defer p.close()
	resumed := make(chan time.Time, 1)
	dead := leader.Exited()
	t := p.start(ctx, func(c *caller, ctx context.Context) error {
		var report chan time.Time
		if chans.IsClosed(dead) {
			report = resumed
		}
		if err := c.set(ctx); errors.Is(err, client.ErrUnknownOutcome) {
			return nil
		} else if err != nil {
			return err
		}
		select {
		case report <- time.Now():
		default:
		}
		return nil
	})
	if _, err := t.measure(ctx, b.plan.Length); err != nil {
		return 0, cmp.Or(t.stop(), err)
	}
	killed := time.Now()
	leader.End(syscall.SIGKILL)
	select {
	case at := <-resumed:
		return at.Sub(killed), t.stop()
	case <-time.After(replyPatience):
		return 0, errors.Join(fmt.Errorf("no write was acknowledged for %v", replyPatience), t.stop())
	case <-ctx.Done():
		return 0, cmp.Or(ctx.Err(), t.stop())
	}
}

// checkItems returns an error unless every node has the number of items that was stored.
func (c largeCluster) checkItems(ctx context.Context) error {
	s, err := c.status(ctx)
	if err != nil {
		return err
	}
	for _, n := range c.nodes {
		if items := s.of(n).Items; items != c.data.keys {
			return fmt.Errorf("%s has %d items of %d", n.name, items, c.data.keys)
		}
	}
	return nil
}
