//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/clients/load"
)

// replyPatience is how long the last operations of a load may take before they fail.
const replyPatience = 30 * time.Second

// traffic is a load in progress, with the results of its callers.
type traffic struct {
	tallies  []tally
	since    time.Time
	stopping atomic.Bool
	running  sync.WaitGroup
	cancel   context.CancelFunc
}

// A tally holds the results of one caller.
type tally struct {
	sync.Mutex
	latencies []time.Duration // of the successes since the last take
	failed    int
	failure   error // the first
}

func newTraffic(callers int) *traffic {
	return &traffic{tallies: make([]tally, callers), since: time.Now()}
}

// start begins a closed-loop load: each caller repeats op without a pause.
func (p *pool) start(ctx context.Context, op operation) *traffic {
	t := newTraffic(len(p.callers))
	ctx, t.cancel = context.WithCancel(ctx)
	for i, c := range p.callers {
		t.running.Go(func() {
			ctx, cancel := context.WithCancel(ctx) // the callers would contend for a shared one
			defer cancel()
			for !t.stopping.Load() && ctx.Err() == nil {
				began := time.Now()
				err := op(c, ctx)
				t.tallies[i].add(time.Since(began), err)
			}
		})
	}
	return t
}

func (t *tally) add(latency time.Duration, err error) {
	t.Lock()
	defer t.Unlock()
	if err != nil {
		t.failed, t.failure = t.failed+1, cmp.Or(t.failure, err)
	} else {
		t.latencies = append(t.latencies, latency)
	}
}

// take returns the successful operations since the last take, or since the start.
func (t *traffic) take() load.Result {
	now := time.Now()
	r := load.Result{Seconds: now.Sub(t.since).Seconds()}
	t.since = now
	parts := make([][]time.Duration, len(t.tallies))
	for i := range t.tallies {
		tally := &t.tallies[i]
		tally.Lock()
		parts[i], tally.latencies = tally.latencies, nil
		tally.Unlock()
	}
	all := slices.Concat(parts...)
	if len(all) == 0 {
		return r
	}
	slices.Sort(all)
	percentile := func(p int) float64 { return float64(all[(len(all)*p+99)/100-1]) / float64(time.Microsecond) }
	r.Operations, r.Rate = int64(len(all)), float64(len(all))/r.Seconds
	r.Latency = load.Latency{P50: percentile(50), P99: percentile(99), Most: percentile(100)}
	return r
}

// measure waits for d, and then until an operation has succeeded or failed, and takes the results.
func (t *traffic) measure(ctx context.Context, d time.Duration) (load.Result, error) {
	chans.Sleep(ctx, d)
	began := time.Now()
	for ctx.Err() == nil && t.isEmpty() {
		if time.Since(began) > replyPatience {
			return load.Result{}, fmt.Errorf("no reply for %v", replyPatience)
		}
		chans.Sleep(ctx, time.Millisecond)
	}
	return t.take(), ctx.Err()
}

func (t *traffic) isEmpty() bool {
	for i := range t.tallies {
		tally := &t.tallies[i]
		tally.Lock()
		n := len(tally.latencies) + tally.failed
		tally.Unlock()
		if n > 0 {
			return false
		}
	}
	return true
}

// stop waits for the operations in progress. It returns an error if any operation has failed since the start.
func (t *traffic) stop() error {
	t.stopping.Store(true)
	defer t.cancel()
	defer time.AfterFunc(replyPatience, t.cancel).Stop()
	t.running.Wait()
	return t.failure()
}

// failures returns the number of failed operations, and one of their errors. No operation may be in progress.
func (t *traffic) failures() (failed int, failure error) {
	for i := range t.tallies {
		failed, failure = failed+t.tallies[i].failed, cmp.Or(failure, t.tallies[i].failure)
	}
	return failed, failure
}

// failure returns an error if any operation has failed. No operation may be in progress.
func (t *traffic) failure() error {
	if failed, failure := t.failures(); failed > 0 {
		return fmt.Errorf("failed operations: %d, such as: %w", failed, failure)
	}
	return nil
}
