//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"syscall"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/clients/load"
)

// leaderFailures are the rows of the table of outages.
var leaderFailures = []struct {
	name   string
	signal syscall.Signal
}{{"killed", syscall.SIGKILL}, {"silent", syscall.SIGSTOP}}

// etcdAttempt is the timeout after which a write to etcd is repeated. A write that a follower has forwarded to
// the failed leader would otherwise wait for seven seconds.
const etcdAttempt = 50 * time.Millisecond

// measureOutages prints how long a follower's client waits when the leader fails.
func (b *benchmark) measureOutages(ctx context.Context) error {
	b.printHead("Leader", "Server", fmt.Sprintf("Longest wait in each of %d failures, ms", b.kills))
	for _, s := range b.systems() {
		if err := b.measureOutagesOf(ctx, s); err != nil {
			return fmt.Errorf("outage of %s: %w", s.processes().name, err)
		}
	}
	return nil
}

func (b *benchmark) measureOutagesOf(ctx context.Context, s system) (err error) {
	g := s.processes()
	defer g.stop(&err)
	if err := s.create(ctx); err != nil {
		return err
	}
	if err := fill(ctx, s, b.data); err != nil {
		return err
	}
	for _, failure := range leaderFailures {
		var waits load.Sample
		for range b.kills {
			leader, err := s.leader(ctx)
			if err != nil {
				return err
			}
			wait, err := b.longestWait(ctx, s, leader, failure.signal)
			if err != nil {
				return err
			}
			waits = append(waits, milliseconds(wait))
			fmt.Fprintf(b.progress, "%s, %s: %v\n", g.name, failure.name, wait)
			leader.End(syscall.SIGKILL)
			if err := g.start(leader); err != nil {
				return err
			}
		}
		b.printRow(failure.name, g.name, waits.Show(0))
	}
	return nil
}

// longestWait signals the leader while a client writes through a follower, and returns the longest write since then.
func (b *benchmark) longestWait(ctx context.Context, s system, leader *node, signal syscall.Signal) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	conn, err := dialerOf(s, false)(ctx, s.processes().follower(leader))
	if err != nil {
		return 0, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	client := newCaller(0, conn, b.data)
	write := (*caller).set
	if _, isEtcd := s.(*etcdCluster); isEtcd {
		write = setUntilAcknowledged
	}

	failed := make(chan struct{})
	var signalErr error
	timer := time.AfterFunc(b.plan.Length+rand.N(100*time.Millisecond), func() { // at any time between two heartbeats
		defer close(failed)
		signalErr = syscall.Kill(leader.PID(), signal)
	})
	defer timer.Stop()

	const writesAfterFailure = 20 // the first few may precede the signal's effect
	var longest time.Duration
	for written := 0; written < writesAfterFailure; {
		began := time.Now()
		if err := write(client, ctx); err != nil {
			return 0, err
		}
		if chans.IsClosed(failed) {
			longest = max(longest, time.Since(began))
			written++
		}
	}
	return longest, signalErr
}

func setUntilAcknowledged(c *caller, ctx context.Context) error {
	for {
		attempt, cancel := context.WithTimeout(ctx, etcdAttempt)
		err := c.set(attempt)
		cancel()
		if err == nil || ctx.Err() != nil {
			return err
		}
	}
}
