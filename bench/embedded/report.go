//go:build linux

package main

import (
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/clients/load"
)

func describeMachine(dir string) (string, error) {
	fileSystem, err := rival.FileSystem(dir)
	if err != nil {
		return "", err
	}
	sync, err := rival.TimeSync(dir)
	return fmt.Sprintf("%s, %s. %s; a write with fdatasync takes %v.",
		rival.Machine(), runtime.Version(), fileSystem, sync.Round(time.Microsecond)), err
}

// report writes Markdown tables.
func (s settings) report(out io.Writer, all []*contender) {
	fmt.Fprintf(out, "%s items of %d bytes. Medians of %d rounds of %v, and their ranges.\n",
		load.Number(float64(s.items), 0), valueSize, s.rounds, s.length)
	fmt.Fprint(out, "\n| Workload | Store | Operations per second | WeensyDB's throughput, to this store's | "+
		"CPU time per operation, ns | Garbage collection per operation, ns |\n|---|---|---|---|---|---|\n")
	for _, w := range workloads {
		if s.selects(w) {
			reportWorkload(out, w, inMode(all, w.cache))
		}
	}
	fmt.Fprint(out, "\n| Mode | Store | Resident MiB at rest | Most MiB after a round | Time to open, ms |\n"+
		"|---|---|---|---|---|\n")
	for _, c := range inMode(all, false) {
		opening := sample(c.starts, func(s start) float64 { return s.Open.Seconds() * 1000 })
		fmt.Fprintf(out, "| durable | %s | %s | %s |\n", c.title(), c.memory(), opening.Show(1))
	}
	for _, c := range inMode(all, true) {
		fmt.Fprintf(out, "| cache | %s | %s | |\n", c.title(), c.memory())
	}
}

func reportWorkload(out io.Writer, w workload, group []*contender) {
	ours := sample(group[0].rounds[w], round.throughput)
	for i, c := range group {
		rounds := c.rounds[w]
		throughput, ratio := sample(rounds, round.throughput), ""
		if i > 0 {
			ratio = ours.Ratios(throughput).Show(2)
		}
		// Means, because a large heap is not collected in every round.
		var sum round
		for _, r := range rounds {
			sum.Operations += r.Operations
			sum.CPU += r.CPU
			sum.Collector += r.Collector
		}
		perOperation := func(d time.Duration) string { return load.Number(float64(d)/float64(sum.Operations), 0) }
		fmt.Fprintf(out, "| %s | %s | %s | %s | %s | %s |\n", w.name, c.name, load.Number(throughput.Median(), 0),
			ratio, perOperation(sum.CPU), perOperation(sum.Collector))
	}
}

func (r round) throughput() float64 { return float64(r.Operations) / r.Elapsed.Seconds() }

// memory returns the two cells of c.
func (c *contender) memory() string {
	atRest, most := sample(c.starts, func(s start) float64 { return float64(s.Resident) }).Median(), 0
	for _, rounds := range c.rounds {
		for _, r := range rounds {
			most = max(most, r.Resident)
		}
	}
	return fmt.Sprintf("%d | %d", int(atRest)>>20, most>>20)
}

// title returns the name of c, with the version of a peer.
func (c candidate) title() string {
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, module := range build.Deps {
			if module.Path == c.module {
				return c.name + ", " + module.Version
			}
		}
	}
	return c.name
}

func sample[T any](results []T, quantity func(T) float64) (s load.Sample) {
	for _, r := range results {
		s = append(s, quantity(r))
	}
	return s
}
