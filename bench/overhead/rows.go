//go:build linux

package main

import (
	"context"
	"fmt"

	"weensydb/bench/rival"
	"weensydb/load"
)

// A workload is a server and the requests that it gets.
type workload struct {
	setup
	protocol load.Protocol
	pipeline int       // 0: a new connection for each request
	only     operation // or 0 for the default mix
}

type operation int

const (
	gets operation = iota + 1
	sets
)

// A row divides the CPU time of one workload by that of another.
type row struct {
	name              string
	measured, against workload
}

func allRows() (rows []row) {
	var (
		ours, theirs       = setup{}, setup{memcached: true}
		oursTLS, theirsTLS = setup{tls: true}, setup{memcached: true, tls: true}
	)
	for _, pipeline := range []int{1, 16} {
		suffix, best := "", load.Classic
		if pipeline > 1 {
			// memcached 1.6.18 makes a write for each classic get of a pipeline, but one for all meta gets.
			suffix, best = fmt.Sprint(", pipeline ", pipeline), load.Meta
		}
		text := func(s setup) workload { return workload{s, load.Classic, pipeline, 0} }
		rows = append(rows,
			row{"WeensyDB, binary : text" + suffix, workload{ours, load.Binary, pipeline, 0}, text(ours)},
			row{"memcached, binary : text" + suffix, workload{theirs, load.Binary, pipeline, 0}, text(theirs)},
			row{"TLS, WeensyDB : memcached" + suffix, workload{oursTLS, best, pipeline, 0}, workload{theirsTLS, best, pipeline, 0}},
			row{"metrics and authorization : neither" + suffix, text(setup{login: true, scraped: true}), text(ours)},
			row{"durable sets, watchers : none" + suffix, text(setup{durable: true, watched: true}), text(setup{durable: true})},
		)
	}
	shared := func(name string, only operation, full bool) row {
		with := workload{setup{login: true, tenants: true, full: full}, load.Classic, 16, only}
		without := workload{setup{full: full}, load.Classic, 16, only}
		return row{"quotas and users : neither, pipelined " + name, with, without}
	}
	rows = append(rows, shared("gets", gets, false), shared("sets", sets, false), shared("sets that evict", sets, true))
	reconnect := func(name string, s setup) row {
		other := s
		other.memcached = true
		return row{"connection per request" + name + ", WeensyDB : memcached", workload{setup: s}, workload{setup: other}}
	}
	return append(rows, reconnect("", ours), reconnect(" with a login", setup{login: true}), reconnect(" with TLS", oursTLS))
}

// turn starts the workload's server, if it is not running, and returns its measurement.
func (b *benchmark) turn(ctx context.Context, w workload) (rival.Turn, error) {
	s, err := b.server(ctx, w.setup)
	if err != nil {
		return rival.Turn{}, err
	}
	if w.pipeline == 0 {
		return s.Reconnect(b.config, b.plan), nil
	}
	target, config := s.Target(), b.configFor(w.setup)
	target.Protocol, config.Pipeline = w.protocol, w.pipeline
	switch {
	case w.only == gets:
		config.Reads = 1
	case w.only == sets, w.durable:
		config.Reads = 0
	}
	if w.scraped {
		return s.whileScraped(target, config, b.plan), nil
	}
	return s.Load(target, config, b.plan), nil
}

const tableHead = "| Comparison | CPU time ratio | CPU time, µs | Operations/s |\n|---|---|---|---|\n"

// format returns the row of the table.
func (r row) format(measured, against []load.Result) string {
	cpu := func(r load.Result) float64 { return r.ServerCPU }
	rate := func(r load.Result) float64 { return r.Rate }
	both := func(of func(load.Result) float64, decimals int) string {
		return load.Number(load.SampleOf(measured, of).Median(), decimals) + " : " + load.Number(load.SampleOf(against, of).Median(), decimals)
	}
	ratio := load.SampleOf(measured, cpu).Ratios(load.SampleOf(against, cpu))
	return fmt.Sprintf("| %s | %s | %s | %s |", r.name, ratio.Show(2), both(cpu, 2), both(rate, 0))
}
