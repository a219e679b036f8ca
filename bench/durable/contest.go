//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"syscall"

	"weensydb/bench/rival"
	"weensydb/bench/slow"
	"weensydb/internal/clients/alternate"
	"weensydb/load"
)

// A contest is one load on several rivals.
type contest struct {
	name    string
	gets    bool // else sets
	slow    bool // on a disk with slow syncs
	rivals  []rival.Rival
	against [][2]int // of which rivals the ratio is told
}

// contests are those of Redis that do not rewrite its file meanwhile: WeensyDB does
// not compact its log either.
func contests() []contest {
	always, none, cache := weensyAlways(), weensyNone(), programs.Weensy("weensydb --cache", "--cache")
	redis := redisSyncing("always")
	return []contest{
		{
			name:    "Sets",
			rivals:  []rival.Rival{always, redis, none, redisMemory()},
			against: [][2]int{{0, 1}, {0, 2}, {2, 3}},
		},
		{
			name:    "Sets with slow syncs",
			slow:    true,
			rivals:  []rival.Rival{always, redis, none},
			against: [][2]int{{0, 1}, {0, 2}},
		},
		{
			name:    "Gets",
			gets:    true,
			rivals:  []rival.Rival{always, none, cache, redis},
			against: [][2]int{{0, 1}, {0, 2}, {0, 3}},
		},
	}
}

func weensyAlways() rival.Rival { return programs.Weensy("weensydb always", "--durability", "always") }
func weensyNone() rival.Rival   { return programs.Weensy("weensydb none", "--durability", "none") }
func redisMemory() rival.Rival  { return programs.RedisServer("redis without persistence") }
func redisSyncing(when string) rival.Rival {
	return programs.RedisServer("redis "+when, "--appendonly", "yes", "--appendfsync", when, "--auto-aof-rewrite-percentage", "0")
}

// play plays c in dir and prints its table.
func (c contest) play(ctx context.Context, dir string, pipeline int) (err error) {
	dir, err = os.MkdirTemp(dir, "")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	var disk *slow.Disk
	if c.slow {
		if disk, err = slow.Mount(dir, *syncTime); err != nil {
			return err
		}
		defer disk.Close()
		dir = disk.Dir
	}
	asked := common(*keys, *size)
	asked.Pipeline, asked.Reads = pipeline, 0
	if c.gets {
		asked.Reads = 1
	}
	servers, err := c.start(ctx, dir, asked)
	for _, s := range servers {
		defer s.End(syscall.SIGKILL)
	}
	if err != nil {
		return err
	}
	before := rival.LoadAverage()
	results := make([][]result, len(servers))
	seed := asked.Seed
	for round, i := range alternate.Rounds(*rounds, len(servers)) {
		asked.Seed = seed + uint64(round) + 1
		r, err := measure(ctx, servers[i], asked, disk)
		if err != nil {
			return fmt.Errorf("%s, round %d: %w", servers[i].Name, round+1, err)
		}
		results[i] = append(results[i], r)
	}
	fmt.Printf("\n%s, pipeline %d. Load average before: %s.\n\n", c.name, pipeline, before)
	c.print(results)
	return nil
}

// start starts the servers and gives each all keys.
func (c contest) start(ctx context.Context, dir string, asked load.Config) (servers []*rival.Server, err error) {
	for _, r := range c.rivals {
		own, err := os.MkdirTemp(dir, "")
		if err != nil {
			return servers, err
		}
		s, err := r.Start(own, rival.StartTimeout)
		if err != nil {
			return servers, err
		}
		servers = append(servers, s)
		if err := s.Fill(ctx, asked); err != nil {
			return servers, err
		}
	}
	return servers, nil
}

// print prints a table of the results and the ratios of the rivals.
func (c contest) print(results [][]result) {
	columns := []struct {
		name     string
		of       func(result) float64
		decimals int
	}{
		{"operations/s", func(r result) float64 { return r.Rate }, 0},
		{"p50, ms", func(r result) float64 { return r.Latency.P50 / 1e3 }, 2},
		{"p99, ms", func(r result) float64 { return r.Latency.P99 / 1e3 }, 2},
		{"server CPU, µs", func(r result) float64 { return r.ServerCPU }, 2},
		{"generator CPU, µs", func(r result) float64 { return r.OwnCPU }, 2},
		{"other processes, % CPU", func(r result) float64 { return r.others }, 1},
		{"slow disk CPU, µs", func(r result) float64 { return r.disk }, 2},
		{"operations per fsync", func(r result) float64 { return r.perSync }, 1},
	}
	if !c.slow {
		columns = columns[:len(columns)-2]
	}
	samples := make([][]load.Sample, len(results)) // by rival and column
	header, line := "|", "|---|"
	for _, col := range columns {
		header += " | " + col.name
		line += "---|"
		for i := range results {
			var s load.Sample
			for _, r := range results[i] {
				s = append(s, col.of(r))
			}
			samples[i] = append(samples[i], s)
		}
	}
	fmt.Printf("%s |\n%s\n", header, line)
	for i, r := range c.rivals {
		cells := []string{"| " + r.Name}
		for j, col := range columns {
			cells = append(cells, samples[i][j].Show(col.decimals))
		}
		fmt.Println(strings.Join(cells, " | "), "|")
	}
	fmt.Println("\n| ratio | throughput | p99 | server CPU time |\n|---|---|---|---|")
	for _, pair := range c.against {
		a, b := pair[0], pair[1]
		fmt.Printf("| %s / %s", c.rivals[a].Name, c.rivals[b].Name)
		for _, j := range []int{0, 2, 3} {
			fmt.Printf(" | %s", samples[a][j].Ratios(samples[b][j]).Show(2))
		}
		fmt.Println(" |")
	}
}
