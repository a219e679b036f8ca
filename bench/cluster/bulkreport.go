//go:build linux

package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"weensydb/internal/base/textio"
	"weensydb/internal/clients/load"
)

// A statistic is a figure of one round, or 0 where it does not apply.
type statistic func(bulkResult) float64

func elapsed(r bulkResult) float64     { return r.elapsed }
func cpuPerItem(r bulkResult) float64  { return r.totalCPU() * 1e6 / float64(r.items) }
func proxyCPU(r bulkResult) float64    { return r.proxyCPU }
func itemCount(r bulkResult) float64   { return float64(r.items) }
func getP99(r bulkResult) float64      { return p99(r.clients.reads) }
func setP99(r bulkResult) float64      { return p99(r.clients.writes) }
func nodePeak(r bulkResult) float64    { return float64(r.nodePeak) / (1 << 20) }
func commandPeak(r bulkResult) float64 { return float64(r.commandPeak) / (1 << 20) }

func peakShare(r bulkResult) float64 {
	if r.memoryLimit == 0 {
		return 0
	}
	return float64(r.nodePeak) / float64(r.memoryLimit)
}

// sample returns a statistic for each round, or nothing if a round lacks it.
func (c *bulkCase) sample(of statistic) (s load.Sample) {
	for _, r := range c.rounds {
		s = append(s, of(r))
	}
	if slices.Contains(s, 0) {
		return nil
	}
	return s
}

// ratio returns the median and the range of the ratios of the rounds.
func (c *bulkCase) ratio(other *bulkCase, of statistic) string {
	return c.sample(of).Ratios(other.sample(of)).Show(2)
}

func (c *bulkCase) cpuByRole() string {
	var parts []string
	for _, role := range slices.Sorted(maps.Keys(c.rounds[0].cpu)) {
		used := c.sample(func(r bulkResult) float64 { return r.cpu[role] })
		parts = append(parts, role+" "+used.Show(2))
	}
	return strings.Join(parts, ", ")
}

// findBulkCase returns a case without rounds if it was not selected.
func (b *benchmark) findBulkCase(r bulkRow, server string) *bulkCase {
	for _, c := range b.bulkCases {
		if c.row == r && c.server.name == server {
			return c
		}
	}
	return new(bulkCase)
}

// A bulkColumn is a heading, and the cell of each case.
type bulkColumn struct {
	heading string
	cell    func(*bulkCase) string
}

func (b *benchmark) printBulk() {
	fmt.Fprintf(b.out, "\n%s items with incompressible values of %d bytes; `--memory %s`. Medians and ranges of %s.\n",
		load.Number(float64(b.data.keys), 0), b.data.size, b.programs.Memory,
		textio.Plural(int64(b.plan.Rounds), "round", "rounds"))
	figure := func(heading string, of statistic, decimals int) bulkColumn {
		return bulkColumn{heading, func(c *bulkCase) string { return c.sample(of).Show(decimals) }}
	}
	ratio := func(of statistic) bulkColumn {
		return bulkColumn{"weensydb : this", func(c *bulkCase) string {
			if c.server.name == "weensydb" {
				return ""
			}
			return b.findBulkCase(c.row, "weensydb").ratio(c, of)
		}}
	}
	slowdown := bulkColumn{"This : loopback", func(c *bulkCase) string {
		if !c.row.delayed {
			return ""
		}
		return c.ratio(b.findBulkCase(bulkRow{path: c.row.path}, c.server.name), elapsed)
	}}
	b.printBulkTable(figure("Elapsed, s", elapsed, 2), ratio(elapsed), slowdown,
		figure("CPU, s", bulkResult.totalCPU, 2), figure("CPU per item, µs", cpuPerItem, 2), ratio(cpuPerItem))
	b.printBulkTable(figure("p99 of gets, ms", getP99, 1), ratio(getP99), figure("p99 of sets, ms", setP99, 1), ratio(setP99))
	b.printBulkTable(figure("Items", itemCount, 0), bulkColumn{"CPU by role, s", (*bulkCase).cpuByRole},
		figure("Proxy's CPU, s", proxyCPU, 2))
	b.printBulkTable(figure("Largest node's peak, MiB", nodePeak, 0), figure("Peak : `--memory`", peakShare, 2),
		figure("Command's peak, MiB", commandPeak, 0))
}

// printBulkTable leaves out empty lines, and a table without lines.
func (b *benchmark) printBulkTable(columns ...bulkColumn) {
	var lines [][]string
	for _, c := range b.bulkCases {
		if len(c.rounds) == 0 {
			continue
		}
		var cells []string
		for _, column := range columns {
			cells = append(cells, column.cell(c))
		}
		if cmp.Or(cells...) != "" {
			lines = append(lines, append([]string{c.row.name(), c.server.name}, cells...))
		}
	}
	if len(lines) == 0 {
		return
	}
	headings := namesOf(columns, func(c bulkColumn) string { return c.heading })
	b.printHead(append([]string{"Row", "Server"}, headings...)...)
	for _, line := range lines {
		b.printRow(line...)
	}
}
