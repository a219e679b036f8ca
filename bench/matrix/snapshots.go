//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/base/chans"
	"weensydb/internal/clients/load"
)

var (
	snapshotKeys   = flag.Int("snapshot-keys", 20_000_000, "number of keys in the row snapshots; 0 skips it")
	snapshotRounds = flag.Int("snapshot-rounds", 2, "number of rounds at a fixed rate in the row snapshots")
	snapshotRate   = flag.Float64("snapshot-rate", 0, "that rate; 0 is 80% of the first peer's throughput in a snapshot")
)

const (
	snapshotMemory = "8G"
	snapshotLoad   = 0.8                  // of the peer's throughput
	roundPerKey    = 3 * time.Microsecond // the length of a round at a fixed rate: 60 s for 20 million keys
)

func snapshotsName() string {
	return fmt.Sprintf("durable sets on %s keys, with snapshots", count(*snapshotKeys))
}

// A snapshotRound is a round in which a server took a snapshot or rewrote its log.
type snapshotRound struct {
	load.Result
	before, during float64 // operations per second
	took           time.Duration
	inTime         bool // the round was not extended for the snapshot
}

// A snapshotter is a server's rounds.
type snapshotter struct {
	name      string
	saturated snapshotRound
	paced     []snapshotRound
}

// A snapshotReport is the result of the row snapshots.
type snapshotReport struct {
	rate    float64
	Servers []snapshotter // WeensyDB is the first
}

// measureSnapshots gives each server one round at full speed, and then the rounds at a fixed rate.
func measureSnapshots(ctx context.Context, b *benchmark) error {
	rivals := snapshotting.servers(false)
	if len(rivals) < 2 {
		return errNoPeer
	}
	c := common()
	batchedSets(&c)
	c.Keys, c.Patience = *snapshotKeys, snapshotTimeout
	defer b.stopServers()
	servers, err := b.filled(ctx, snapshotting, rivals, c)
	if err != nil {
		return err
	}
	saturated, err := b.snapshotInTurns(ctx, servers, c, 1)
	if err != nil {
		return err
	}
	c.Seed++
	c.Rate = *snapshotRate
	if c.Rate == 0 {
		c.Rate = snapshotLoad * saturated[1][0].during
	}
	paced, err := b.snapshotInTurns(ctx, servers, c, *snapshotRounds)
	if err != nil {
		return err
	}
	r := &snapshotReport{rate: c.Rate}
	for i, s := range servers {
		r.Servers = append(r.Servers, snapshotter{s.Name, saturated[i][0], paced[i]})
	}
	b.report.Snapshots = r
	return nil
}

// snapshotInTurns returns n rounds for each server.
func (b *benchmark) snapshotInTurns(ctx context.Context, all []server, c load.Config, n int) ([][]snapshotRound, error) {
	results := make([][]snapshotRound, len(all))
	var turns []rival.Turn
	for i, s := range all {
		measure := func(ctx context.Context, round int) ([]load.Result, error) {
			c := c
			c.Seed += uint64(round)
			r, err := snapshotUnderLoad(ctx, s, c)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", s.Name, err)
			}
			fmt.Fprintf(b.progress, "  %s: %.0f/s before and %.0f/s during %.1f s; p99 %.1f ms, p99.9 %.1f ms\n",
				s.Name, r.before, r.during, r.took.Seconds(), r.Latency.P99/1e3, r.Latency.P999/1e3)
			results[i] = append(results[i], r)
			return nil, settle(ctx, s)
		}
		turns = append(turns, rival.Turn{On: s.Server, Measure: measure})
	}
	_, err := rival.TakeTurns(ctx, turns, n)
	return results, err
}

// snapshotUnderLoad measures from the request for a snapshot until shortly after its end, because a server
// may remove its old files in the background. At a fixed rate, all servers get a round of the same length, so that
// a slower snapshot does not spread its stalls over more requests.
func snapshotUnderLoad(ctx context.Context, s server, c load.Config) (r snapshotRound, err error) {
	run, err := load.Start(ctx, s.Target(), c)
	if err != nil {
		return r, err
	}
	minimum := time.Duration(c.Keys) * roundPerKey
	margin := max(minimum/60, *length)
	if c.Rate == 0 {
		minimum = 0
	}
	chans.Sleep(ctx, margin)
	r.before = run.Take().Rate

	began := time.Now()
	snapshotErr := s.Snapshot(ctx, snapshotTimeout)
	r.took = time.Since(began)
	r.during = float64(run.Operations()) / r.took.Seconds()
	r.inTime = r.took+margin <= minimum
	if snapshotErr == nil {
		chans.Sleep(ctx, max(minimum-r.took, margin))
	}
	r.Result, err = run.Stop()
	if err == nil && r.Failed > 0 {
		err = fmt.Errorf("%d failed operations %s", r.Failed, r.Explain())
	}
	return r, errors.Join(err, snapshotErr, ctx.Err())
}

// Rate is the fixed rate.
func (r *snapshotReport) Rate() string { return load.Number(r.rate, 0) }

// Peers returns the servers other than WeensyDB.
func (r *snapshotReport) Peers() []snapshotter { return r.Servers[1:] }

// ratios divides WeensyDB's figures by a peer's.
func (r *snapshotReport) ratios(peer snapshotter) (throughput float64, tail, farTail load.Sample) {
	our := r.Servers[0]
	throughput = our.saturated.during / peer.saturated.during
	return throughput, p99.ratio(our.results(), peer.results()), p999.ratio(our.results(), peer.results())
}

// RatioCells is a peer's row in the table of ratios.
func (r *snapshotReport) RatioCells(peer snapshotter) []string {
	throughput, tail, farTail := r.ratios(peer)
	return []string{snapshotsName(), peer.name, load.Number(throughput, 2), tail.Show(2), farTail.Show(2)}
}

func (s snapshotter) results() (all []load.Result) {
	for _, r := range s.paced {
		all = append(all, r.Result)
	}
	return all
}

// Cells is the server's row in its table.
func (s snapshotter) Cells() []string {
	var tail, farTail, took load.Sample
	ended := 0
	for _, r := range s.paced {
		tail = append(tail, r.Latency.P99/1e3)
		farTail = append(farTail, r.Latency.P999/1e3)
		took = append(took, r.took.Seconds())
		if r.inTime {
			ended++
		}
	}
	full := s.saturated
	return []string{
		s.name, tail.Show(1), farTail.Show(1), count(len(s.paced)), count(ended), took.Show(1),
		load.Number(full.before, 0), load.Number(full.during, 0), load.Number(full.took.Seconds(), 1),
	}
}
