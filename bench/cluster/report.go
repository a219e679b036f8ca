//go:build linux

package main

import (
	"fmt"
	"strings"

	"weensydb/bench/rival"
	"weensydb/internal/clients/load"
)

func rate(r load.Result) float64      { return r.Rate }
func p50(r load.Result) float64       { return r.Latency.P50 / 1000 }
func p99(r load.Result) float64       { return r.Latency.P99 / 1000 }
func nodesCPU(r load.Result) float64  { return r.ServerCPU }
func clientCPU(r load.Result) float64 { return r.OwnCPU }

// printHead begins a Markdown table.
func (b *benchmark) printHead(columns ...string) {
	fmt.Fprintln(b.out)
	b.printRow(columns...)
	fmt.Fprintln(b.out, strings.Repeat("|---", len(columns))+"|")
}

func (b *benchmark) printRow(cells ...string) {
	fmt.Fprintf(b.out, "| %s |\n", strings.Join(cells, " | "))
}

// medians returns the median of a quantity for each system.
func medians(systems [][]load.Result, of func(load.Result) float64, decimals int) string {
	var cells []string
	for _, rounds := range systems {
		cells = append(cells, load.Number(load.SampleOf(rounds, of).Median(), decimals))
	}
	return strings.Join(cells, " : ")
}

func throughputRatio(a, b []load.Result, decimals int) string {
	return load.SampleOf(a, rate).Ratios(load.SampleOf(b, rate)).Show(decimals)
}

// printComparison prints results, which are by row, system and round.
func (b *benchmark) printComparison(systems []string, results map[row][][]load.Result) {
	fmt.Fprintf(b.out, "\n%s. %d callers on %d connections, or %[2]d if unpipelined; %[4]s keys, values of %d bytes; %d rounds of %v.\n",
		strings.Join(systems, " : "), b.callers, b.connections, load.Number(float64(b.data.keys), 0), b.data.size, b.plan.Rounds, b.plan.Length)
	b.printHead("Workload", "Operations/s", "Ratio", "p50, ms", "p99, ms", "Nodes' CPU, µs", "Callers' CPU, µs")
	var relayed [][]string
	for _, r := range b.rows {
		all, ratio := results[r], ""
		if len(all) == 2 {
			ratio = throughputRatio(all[0], all[1], 2)
		}
		b.printRow(r.name(), medians(all, rate, 0), ratio,
			medians(all, p50, 2), medians(all, p99, 2), medians(all, nodesCPU, 1), medians(all, clientCPU, 1))
		for _, direct := range b.rows {
			if r.name() == direct.name()+"-follower" {
				cells := []string{direct.name()}
				for i := range all {
					cells = append(cells, throughputRatio(all[i], results[direct][i], 2))
				}
				relayed = append(relayed, cells)
			}
		}
	}
	if len(relayed) > 0 {
		b.printHead(append([]string{"Throughput, follower : leader"}, systems...)...)
		for _, cells := range relayed {
			b.printRow(cells...)
		}
	}
	if b.baseline != "" {
		b.printCPURatios(results)
	}
}

// printCPURatios prints the nodes' CPU time per operation relative to the baseline's in the same round.
func (b *benchmark) printCPURatios(results map[row][][]load.Result) {
	b.printHead("Nodes' CPU, WeensyDB : baseline", "Median (95% confidence interval)", "Median (range)")
	for _, r := range b.rows {
		ratios := load.SampleOf(results[r][0], nodesCPU).Ratios(load.SampleOf(results[r][1], nodesCPU))
		b.printRow(r.name(), rival.MedianInterval(ratios).Show(3), ratios.Show(3))
	}
}
