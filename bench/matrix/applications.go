//go:build linux

package main

import (
	"context"
	"fmt"

	"weensydb/bench/rival"
	"weensydb/internal/clients/load"
)

// applications returns the rows that are shaped like applications.
func applications() []contest {
	small := func(c *load.Config) { c.Workload, c.ValueSize = "sessions", "1000" }
	large := func(c *load.Config) { c.Workload, c.ValueSize, c.Keys = "sessions", "20000", max(c.Keys/10, 1) }
	return []contest{
		{id: "sessions-1kb", name: "sessions of 1 KB", setup: rewriting, change: small},
		{id: "sessions-20kb", name: "sessions of 20 KB", setup: rewriting, change: large},
		{id: "counters", name: "counters", setup: rewriting, change: func(c *load.Config) { c.Workload = "counters" }},
		{id: "jobs", name: "jobs", setup: rewriting, change: func(c *load.Config) { c.Workload = "jobs" }},
		{id: "retries", name: "jobs with one retry", setup: rewriting, change: func(c *load.Config) { c.Workload = "retries" }},
	}
}

func (c contest) isApplication() bool { return c.setup == rewriting }

// applicationRound is the length of a round, as a multiple of -time.
const applicationRound = 5

// measureApplication is takeTurns with the servers' background work. That comes in bursts, which a median
// of rounds would omit, so every result has the CPU time and the bytes per operation of the whole run.
func measureApplication(ctx context.Context, pair []server, c load.Config) ([][]load.Result, error) {
	var turns []rival.Turn
	for _, s := range pair {
		turn := s.Load(s.Target(), c, load.Plan{Length: applicationRound * *length})
		turns = append(turns, turn)
		if _, err := turn.Measure(ctx, *rounds); err != nil { // the warm-up
			return nil, err
		}
		// Otherwise the log of the fill could cause a snapshot during the run.
		if err := s.Snapshot(ctx, snapshotTimeout); err != nil {
			return nil, err
		}
	}
	before, err := settledUsage(ctx, pair)
	if err != nil {
		return nil, err
	}
	results, err := takeTurns(ctx, turns)
	if err != nil {
		return nil, err
	}
	after, err := settledUsage(ctx, pair)
	if err != nil {
		return nil, err
	}
	for i, all := range results {
		operations := float64(load.Sum(all).Operations)
		for round := range all {
			all[round].ServerCPU = float64((after[i].CPU - before[i].CPU).Microseconds()) / operations
			all[round].DiskBytes = float64(after[i].Written-before[i].Written) / operations
		}
	}
	return results, nil
}

func settledUsage(ctx context.Context, servers []server) (all []rival.Usage, err error) {
	if err := settle(ctx, servers...); err != nil {
		return nil, err
	}
	for _, s := range servers {
		u, err := s.Usage()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		}
		all = append(all, u)
	}
	return all, nil
}

// ApplicationCells is the row in the table of applications.
func (r row) ApplicationCells() []string {
	overall := func(q quantity) string { return load.Number(r.ratio(q).Median(), 2) }
	return []string{
		r.name, r.Other, overall(cpu), r.ratio(rate).Show(2), r.ratio(p99).Show(2), overall(written),
		r.pair(cpu.of, 2), r.pair(rate.of, 0), r.pair(p99.of, 0), r.pair(written.of, 0), r.pair(generatorBusy, 0),
	}
}
