//go:build linux

package main

import (
	"fmt"
	"slices"
	"strings"

	"weensydb/internal/clients/load"
)

// printLatency prints the tables of -latency.
func (b *benchmark) printLatency(places []*place) {
	fmt.Fprintf(b.out, "\n%s callers, each with its own connection, unless a row says otherwise; %.3g%% writes at capacity; %s keys, values of %d bytes. "+
		"Medians of %d alternating rounds of %v, or twice that at the light and shared loads.\n",
		load.Number(float64(b.callers), 0), 100*b.writes, load.Number(float64(b.data.keys), 0), b.data.size, b.plan.Rounds, b.plan.Length)
	b.printTable([]string{"Capacity at the", "System", "Operations/s", "Ratio", "p50, ms", "p99, ms", "Nodes' CPU, µs", "Callers' CPU, µs"}, capacityLines(places))
	unit := ", ms"
	if b.measuredRTT > 0 {
		unit = ", ms (round trips)"
	}
	b.printTable([]string{"Arrivals", "At the", "System", "Write p50" + unit, "Write p99", "Read p50", "Read p99", "Ratios", "Nodes' CPU, µs", "Writes per round", "Send lag p50, p99"},
		slices.Concat(b.responseLines(places, light), b.responseLines(places, heavy), b.responseLines(places, shared)))
}

func (b *benchmark) printTable(columns []string, lines [][]string) {
	if len(lines) == 0 {
		return
	}
	b.printHead(columns...)
	for _, cells := range lines {
		b.printRow(cells...)
	}
}

// capacityLines returns a line for each place and system. Ratios are to the last system.
func capacityLines(places []*place) (lines [][]string) {
	for _, p := range places {
		reference := p.sites[len(p.sites)-1]
		for _, s := range p.sites {
			if len(s.capacity) == 0 {
				continue
			}
			all, ratio := [][]load.Result{s.capacity}, ""
			if s != reference {
				ratio = throughputRatio(s.capacity, reference.capacity, 2)
			}
			lines = append(lines, []string{p.name(), s.processes().name, medians(all, rate, 0), ratio,
				medians(all, p50, 2), medians(all, p99, 2), medians(all, nodesCPU, 1), medians(all, clientCPU, 1)})
		}
	}
	return lines
}

// responseLines returns a line for each place and system at one load. Ratios are to the last system.
func (b *benchmark) responseLines(places []*place, kind string) (lines [][]string) {
	for _, p := range places {
		reference := p.sites[len(p.sites)-1]
		for _, s := range p.sites {
			rounds := s.responses[kind]
			if len(rounds) == 0 {
				continue
			}
			plan := p.loads[kind]
			cells := []string{fmt.Sprintf("%s/s, %.3g%% writes", load.Number(plan.rate, 0), 100*plan.writes), p.name(), s.processes().name}
			figures, ratios := percentiles(rounds), ""
			for _, ms := range figures {
				cells = append(cells, b.showLatency(ms))
			}
			if s != reference {
				ratios = showRatios(figures, percentiles(reference.responses[kind]))
			}
			writes := medianOf(rounds, func(r response) float64 { return float64(r.writes.Operations) })
			cpu := medianOf(rounds, func(r response) float64 { return r.nodesCPU })
			lagP50 := medianOf(rounds, func(r response) float64 { return p50(r.lag) })
			lagP99 := medianOf(rounds, func(r response) float64 { return p99(r.lag) })
			lines = append(lines, append(cells, ratios, load.Number(cpu, 0), load.Number(writes, 0), fmt.Sprintf("%.2f, %.2f", lagP50, lagP99)))
		}
	}
	return lines
}

// percentiles returns the medians of the rounds' p50 and p99 for writes, then for reads, in
// milliseconds. They are 0 for an operation that did not occur.
func percentiles(rounds []response) load.Sample {
	return load.Sample{
		medianOf(rounds, func(r response) float64 { return p50(r.writes) }),
		medianOf(rounds, func(r response) float64 { return p99(r.writes) }),
		medianOf(rounds, func(r response) float64 { return p50(r.reads) }),
		medianOf(rounds, func(r response) float64 { return p99(r.reads) }),
	}
}

func medianOf(rounds []response, of func(response) float64) float64 {
	var s load.Sample
	for _, r := range rounds {
		s = append(s, of(r))
	}
	return s.Median()
}

func (b *benchmark) showLatency(ms float64) string {
	switch {
	case ms == 0:
		return ""
	case b.measuredRTT == 0:
		return load.Number(ms, 2)
	}
	return fmt.Sprintf("%s (%.2f)", load.Number(ms, 2), ms/milliseconds(b.measuredRTT))
}

func showRatios(figures, reference load.Sample) string {
	var cells []string
	for i, ratio := range figures.Ratios(reference) {
		if reference[i] > 0 {
			cells = append(cells, load.Number(ratio, 2))
		}
	}
	return strings.Join(cells, ", ")
}
