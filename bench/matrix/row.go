//go:build linux

package main

import (
	"fmt"
	"math"

	"weensydb/internal/clients/load"
)

// A quantity is what two servers are compared by.
type quantity struct {
	name   string
	of     func(load.Result) float64
	higher bool // is better
}

var (
	rate = quantity{"throughput", func(r load.Result) float64 { return r.Rate }, true}
	p99  = quantity{"p99", func(r load.Result) float64 { return r.Latency.P99 }, false}
	cpu  = quantity{"CPU time", func(r load.Result) float64 { return r.ServerCPU }, false}

	p999    = quantity{"p99.9", func(r load.Result) float64 { return r.Latency.P999 }, false}
	written = quantity{"bytes written", func(r load.Result) float64 { return r.DiskBytes }, false}
)

func (q quantity) ratio(ours, others []load.Result) load.Sample {
	return load.SampleOf(ours, q.of).Ratios(load.SampleOf(others, q.of))
}

// reaches reports whether a ratio, rounded as on the page, is at least as good as limit.
func (q quantity) reaches(ratio, limit float64) bool {
	shown := math.Round(ratio*100) / 100
	return shown == limit || shown > limit == q.higher
}

// A row compares WeensyDB with one peer under one load.
type row struct {
	contest
	Other        string
	ours, others []load.Result
}

// title is the name of a contest where its table does not tell the number of keys.
func (c contest) title() string {
	if c.large {
		return fmt.Sprintf("%s, %s keys", c.name, count(*items))
	}
	return c.name
}

func (r row) ratio(q quantity) load.Sample { return q.ratio(r.ours, r.others) }

// pair returns both servers' medians.
func (r row) pair(of func(load.Result) float64, decimals int) string {
	return pairOf(load.SampleOf(r.ours, of).Median(), load.SampleOf(r.others, of).Median(), decimals)
}

// generatorBusy is the load generator's use of one CPU, in percent.
func generatorBusy(r load.Result) float64 { return r.OwnCPU * r.Rate / 1e4 }

// Cells is the row in its table.
func (r row) Cells() []string {
	return []string{r.name, r.Other, r.ratio(cpu).Show(2), r.ratio(rate).Show(2), r.ratio(p99).Show(2),
		r.pair(cpu.of, 2), r.pair(rate.of, 0), r.pair(generatorBusy, 0)}
}

// String is the row as a progress message.
func (r row) String() string {
	return fmt.Sprintf("%s: CPU time %s, throughput %s, p99 %s; %s µs",
		r.Other, r.ratio(cpu).Show(2), r.ratio(rate).Show(2), r.ratio(p99).Show(2), r.pair(cpu.of, 2))
}

func pairOf(ours, other float64, decimals int) string {
	return load.Number(ours, decimals) + " : " + load.Number(other, decimals)
}

func count(n int) string { return load.Number(float64(n), 0) }
