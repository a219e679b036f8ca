package bench

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"

	"weensydb/internal/clients/load"
)

// A benchReport is what bench prints. Results are by target and round.
type benchReport struct {
	Load    load.Config     `json:"load"`
	Warm    float64         `json:"warm_seconds"`
	Targets []load.Target   `json:"targets"`
	Results [][]load.Result `json:"results"`
}

// A benchColumn is a quantity of the table.
type benchColumn struct {
	name     string
	ratio    bool // is told, and the least and the most
	decimals int
	of       func(load.Result) float64
}

var benchColumns = []benchColumn{
	{"operations/s", true, 0, func(r load.Result) float64 { return r.Rate }},
	{"p50, µs", true, 0, func(r load.Result) float64 { return r.Latency.P50 }},
	{"p99, µs", true, 0, func(r load.Result) float64 { return r.Latency.P99 }},
	{"p99.9, µs", false, 0, func(r load.Result) float64 { return r.Latency.P999 }},
	{"longest, µs", false, 0, func(r load.Result) float64 { return r.Latency.Most }},
	{"server's CPU, µs", true, 2, func(r load.Result) float64 { return r.ServerCPU }},
	{"own CPU, µs", false, 2, func(r load.Result) float64 { return r.OwnCPU }},
}

// diskColumn is shown only with --workload, so that scripts find the columns that they know.
var diskColumn = benchColumn{"disk, bytes", true, 0, func(r load.Result) float64 { return r.DiskBytes }}

func (b *benchReport) print(out io.Writer, asJSON bool) error {
	if asJSON {
		encoder := json.NewEncoder(out)
		encoder.SetIndent("", "  ")
		return encoder.Encode(b)
	}
	columns := benchColumns
	if b.Load.Workload != "" {
		columns = append(slices.Clone(columns), diskColumn)
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, col := range columns {
		fmt.Fprintf(table, "\t%s", col.name)
	}
	fmt.Fprintln(table)
	for i, t := range b.Targets {
		fmt.Fprint(table, t.Name)
		for _, col := range columns {
			sample := load.SampleOf(b.Results[i], col.of)
			if !col.ratio {
				sample = load.Sample{sample.Median()}
			}
			fmt.Fprintf(table, "\t%s", tell(sample, col.decimals))
		}
		fmt.Fprintln(table)
	}
	if len(b.Targets) == 2 {
		fmt.Fprint(table, "ratio")
		for _, col := range columns {
			text := ""
			if col.ratio {
				text = tell(load.SampleOf(b.Results[0], col.of).Ratios(load.SampleOf(b.Results[1], col.of)), 2)
			}
			fmt.Fprintf(table, "\t%s", text)
		}
		fmt.Fprintln(table)
	}
	if err := table.Flush(); err != nil {
		return err
	}
	for i, t := range b.Targets {
		if sum := load.Sum(b.Results[i]); sum.Misses > 0 {
			fmt.Fprintf(out, "%s: %s keys were missing or locked by another client\n", t.Name, load.Number(float64(sum.Misses), 0))
		}
	}
	return nil
}

// tell shows a sample, if there is one: not every system tells processor time.
func tell(s load.Sample, decimals int) string {
	if !(s.Median() > 0) {
		return "-"
	}
	return s.Show(decimals)
}

// failures says what was refused.
func (b *benchReport) failures() error {
	var all []error
	for i, t := range b.Targets {
		if sum := load.Sum(b.Results[i]); sum.Failed > 0 {
			all = append(all, fmt.Errorf("%s: %d operations failed: %s", t.Name, sum.Failed, sum.Explain()))
		}
	}
	return errors.Join(all...)
}
