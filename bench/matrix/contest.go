//go:build linux

package main

import (
	"context"
	"fmt"
	"slices"

	"weensydb/bench/rival"
	"weensydb/internal/clients/load"
)

// A contest is one load on WeensyDB and on each peer of a setup.
type contest struct {
	id, name string
	setup    setup
	change   func(*load.Config)
	meta     bool // with memcached's meta commands, which Pogocache lacks
	redials  bool // with a new connection for each request
	scales   bool // it is repeated with -items keys
	large    bool // it is that repetition
}

func defaults(*load.Config)      {}
func pipelined(c *load.Config)   { c.Pipeline = 16 }
func sets(c *load.Config)        { c.Reads = 0 }
func batchedSets(c *load.Config) { sets(c); pipelined(c) }
func loneSets(c *load.Config)    { sets(c); c.Connections = 1 }
func crowdedSets(c *load.Config) { sets(c); c.Connections = 500 }

// pair makes each operation set two keys atomically.
func pair(c *load.Config)         { c.Transaction, c.Reads = 2, 0 }
func batchedPairs(c *load.Config) { pair(c); pipelined(c) }

// contests returns the rows in the order of the page. Neighbors with the same setup and data share
// their servers, so that each large store is filled once.
func contests() []contest {
	all := []contest{
		{id: "reads", name: "reads only", change: func(c *load.Config) { c.Reads = 1 }},
		{id: "mixed", name: "90% reads", change: defaults, scales: true},
		{id: "single", name: "90% reads, one connection", change: func(c *load.Config) { c.Connections = 1 }},
		{id: "reconnect", name: "a connection per read", change: defaults, redials: true},
		{id: "pipeline", name: "90% reads, pipeline 16", change: pipelined, scales: true},
		{id: "meta", name: "90% reads, pipeline 16, meta", change: pipelined, meta: true},
		{id: "sets", name: "sets, pipeline 16", change: batchedSets, scales: true},
		{id: "multiget", name: "100-key reads", change: func(c *load.Config) { c.Page, c.Reads = 100, 1 }, scales: true},
		{id: "paced", name: "90% reads at a fixed rate", change: func(c *load.Config) { c.Rate = *pace }, scales: true},
		{id: "10kb", name: "10 KB values", change: func(c *load.Config) { c.ValueSize, c.Keys = "10000", 10_000 }},
		{id: "100kb", name: "100 KB values", change: func(c *load.Config) { c.ValueSize, c.Keys = "100000", 2000 }},
		{id: "hot", name: "one hot key", change: func(c *load.Config) { c.Keys = 1 }},
		{id: "etc", name: "ETC values, Zipf keys", change: func(c *load.Config) { c.ValueSize, c.KeySize, c.Zipf = "etc", "etc", 0.99 }},
		{id: "threads", name: "two threads, unpinned", setup: twoThreads, change: defaults, scales: true},
		{id: "tx", name: "2-key transactions", setup: inMemory, change: pair},
		{id: "tx-pipeline", name: "transactions, pipeline 16", setup: inMemory, change: batchedPairs},
		{id: "durable", name: "durable sets", setup: durable, change: sets, scales: true},
		{id: "durable-pipeline", name: "durable sets, pipeline 16", setup: durable, change: batchedSets, scales: true},
		{id: "durable-500", name: "durable sets, 500 connections", setup: durable, change: crowdedSets},
		{id: "durable-single", name: "durable sets, one connection", setup: durable, change: loneSets},
		{id: "durable-tx", name: "durable 2-key transactions", setup: durable, change: pair},
		{id: "durable-tx-pipeline", name: "durable transactions, pipeline 16", setup: durable, change: batchedPairs},
		{id: "durable-slow-disk", name: "durable sets, one connection, fsync of 1 ms", setup: slowDisk, change: loneSets},
	}
	for _, c := range all {
		if c.scales && *items > 0 {
			c.id, c.large = c.id+"-large", true
			all = append(all, c)
		}
	}
	return append(applications(), all...)
}

func (c contest) config() load.Config {
	config := common()
	if c.large {
		config.Keys = *items
	}
	c.change(&config)
	return config
}

// plays reports whether a server supports the load.
func (c contest) plays(r rival.Rival) bool {
	switch {
	case r.Name == ours || r.Name == baseline:
		return true
	case c.redials:
		return r.Protocol == load.Classic
	case c.meta:
		return r.Name == memcached || r.Name == plainLRU
	}
	return c.config().Transaction == 0 || r.Protocol == load.Redis
}

// play measures all servers, and adds a row for each peer to the report.
func (c contest) play(ctx context.Context, b *benchmark) error {
	config, rivals := c.config(), c.setup.servers(false)
	rivals = append(rivals, c.setup.plain()...)
	if !slices.ContainsFunc(rivals[1:], c.plays) {
		return errNoPeer
	}
	servers, err := b.filled(ctx, c.setup, rivals, config)
	if err != nil {
		return err
	}
	for _, other := range servers[1:] {
		if c.plays(other.Rival) {
			if err := c.playPair(ctx, b, servers, other); err != nil {
				return err
			}
		}
	}
	return nil
}

// playPair alternates between WeensyDB and one peer, with all other servers suspended. With more
// servers in the rotation, every round would start with cold CPU caches, which favors WeensyDB.
func (c contest) playPair(ctx context.Context, b *benchmark, servers []server, other server) error {
	for _, s := range servers[1:] {
		if s.Name != other.Name {
			resume, err := s.Pause()
			if err != nil {
				return err
			}
			defer resume()
		}
	}
	results, err := c.measure(ctx, []server{servers[0], other})
	if err != nil {
		return err
	}
	r := row{contest: c, Other: other.Name, ours: results[0], others: results[1]}
	fmt.Fprintln(b.progress, " ", r)
	b.report.rows = append(b.report.rows, r)
	return nil
}

// measure returns the results by server and round.
func (c contest) measure(ctx context.Context, pair []server) ([][]load.Result, error) {
	if c.isApplication() {
		return measureApplication(ctx, pair, c.config())
	}
	var turns []rival.Turn
	for _, s := range pair {
		target := s.Target()
		if c.meta {
			target.Protocol = load.Meta
		}
		turn := s.Load(target, c.config(), plan())
		if c.redials {
			turn = s.Reconnect(c.config(), plan())
		}
		turns = append(turns, turn)
	}
	return takeTurns(ctx, turns)
}

func plan() load.Plan { return load.Plan{Warm: *warm, Length: *length} }

// takeTurns measures all rounds. A server that rejects a request or loses a key has done less work
// than the others, so that is an error.
func takeTurns(ctx context.Context, turns []rival.Turn) ([][]load.Result, error) {
	results, err := rival.TakeTurns(ctx, turns, *rounds)
	for i := range results {
		if sum := load.Sum(results[i]); sum.Failed+sum.Misses > 0 {
			return nil, fmt.Errorf("%s: %d misses and %d failed operations %s", turns[i].On.Name, sum.Misses, sum.Failed, sum.Explain())
		}
	}
	return results, err
}
