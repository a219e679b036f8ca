//go:build linux

package main

import (
	"context"
	"syscall"

	"weensydb/bench/rival"
	"weensydb/load"
)

// A contest is one load on several servers. The first is compared with each of the
// others.
type contest struct {
	name   string
	rivals []rival.Rival
	change func(*load.Config)
	meta   bool    // by memcached's meta commands
	aim    float64 // what the processor time should be at most, as a share of the second's; 0: none
}

// caches are WeensyDB and memcached, each with one thread.
func caches() []rival.Rival {
	return []rival.Rival{
		programs.Weensy("weensydb", "--cache", "--threads", "1", "--max-conns", "20000"),
		programs.MemcachedServer("memcached", "-t", "1", "-m", "4096", "-c", "20000"),
	}
}

// contests are the rows, in the order of the document.
func contests() []contest {
	caches := caches()
	memory := []rival.Rival{caches[0], programs.RedisServer("Redis")}
	durable := []rival.Rival{
		programs.Weensy("weensydb", "--threads", "1"),
		programs.RedisServer("Redis", "--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0"),
	}
	pipeline := func(c *load.Config) { c.Pipeline = 16 }
	return []contest{
		{name: "reads only", rivals: append(caches, echoServer()), aim: 1.05, change: func(c *load.Config) { c.Reads = 1 }},
		{name: "90% reads", rivals: caches, aim: 1.05},
		// Debian's memcached 1.6.18 has a write for each classic get of a pipeline, and one
		// for all if they are meta commands: those are its best.
		{name: "90% reads, pipeline 16, meta", rivals: caches, aim: 0.85, change: pipeline, meta: true},
		{name: "100-key reads", rivals: caches, aim: 0.8, change: func(c *load.Config) { c.Page, c.Reads = 100, 1 }},
		{name: "10 KB values", rivals: caches, change: func(c *load.Config) { c.ValueSize, c.Keys = "10000", 10_000 }},
		{name: "100 KB values", rivals: caches, change: func(c *load.Config) { c.ValueSize, c.Keys = "100000", 1000 }},
		{name: "one hot key", rivals: caches, change: func(c *load.Config) { c.Keys = 1 }},
		{name: "ETC values, Zipf keys", rivals: caches, change: func(c *load.Config) { c.ValueSize, c.KeySize, c.Zipf = "etc", "etc", 0.99 }},
		{name: "2-key transactions", rivals: memory, change: pair},
		{name: "transactions, pipeline 16", rivals: memory, change: func(c *load.Config) { pair(c); pipeline(c) }},
		{name: "durable sets", rivals: durable, change: func(c *load.Config) { c.Reads = 0 }},
		{name: "durable sets, pipeline 16", rivals: durable, change: func(c *load.Config) { c.Reads = 0; pipeline(c) }},
		{name: "durable 2-key transactions", rivals: durable, change: pair},
		{name: "durable transactions, pipeline 16", rivals: durable, change: func(c *load.Config) { pair(c); pipeline(c) }},
	}
}

// pair makes each operation set two keys at one instant.
func pair(c *load.Config) { c.Transaction, c.Reads = 2, 0 }

// play measures all rivals, and returns a row for each comparison.
func (c contest) play(ctx context.Context, dir string) ([]row, error) {
	config := common()
	if c.change != nil {
		c.change(&config)
	}
	var turns []turn
	for _, r := range c.rivals {
		s, err := startPinned(r, dir)
		if err != nil {
			return nil, err
		}
		defer s.End(syscall.SIGKILL)
		if r.Protocol != load.Echo {
			if err := s.Fill(ctx, config); err != nil {
				return nil, err
			}
		}
		target := s.Target()
		if c.meta {
			target.Protocol = load.Meta
		}
		turns = append(turns, turn{s, target, config})
	}
	results, err := takeTurns(ctx, turns, load.Plan{Warm: *warm, Length: *length, Rounds: *rounds})
	if err != nil {
		return nil, err
	}
	var rows []row
	for i := range turns[1:] {
		r := row{Name: c.name, Ours: turns[0].target.Name, Other: turns[i+1].target.Name, ours: results[0], others: results[i+1]}
		if i == 0 {
			r.aim = c.aim
		}
		rows = append(rows, r)
	}
	return rows, nil
}
