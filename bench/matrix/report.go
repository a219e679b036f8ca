//go:build linux

package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"text/template"
	"time"

	"weensydb/bench/rival"
)

// A report is what the program writes.
type report struct {
	Command, Machine, Load string
	Versions               []string
	Servers                []string // command lines
	Absent                 []string // peers and rows that were not measured, with the reason
	Took                   time.Duration
	Steal                  float64 // percent of the CPU time

	rows       []row
	Snapshots  *snapshotReport
	Footprints []footprint // WeensyDB is the first
	Backlogs   []backlog   // likewise
	Strains    []strain    // likewise
	Expiries   []expiry    // likewise
	Quotas     []row
	Recoveries []recovery
	Cluster    *replication
}

// newReport describes the run, whose data are in dir.
func newReport(dir string) (report, error) {
	r := report{Command: rival.Command(append([]string{"go", "run", "./matrix"}, os.Args[1:]...)...), Load: rival.LoadAverage()}
	r.Versions, r.Absent = describePeers()
	r.Versions = slices.Insert(r.Versions, 0, programs.Revision())
	disk, err := rival.FileSystem(dir)
	if err != nil {
		return r, err
	}
	sync, err := rival.TimeSync(dir)
	r.Machine = fmt.Sprintf("%s, %s; write and fdatasync of 4 KiB: %.2f ms", rival.Machine(), disk, sync.Seconds()*1000)
	return r, err
}

// Rows returns those of the large stores, or the others, without the applications.
func (r report) Rows(large bool) []row {
	return slices.DeleteFunc(slices.Clone(r.rows), func(row row) bool { return row.large != large || row.isApplication() })
}

// Applications returns their rows.
func (r report) Applications() []row {
	return slices.DeleteFunc(slices.Clone(r.rows), func(row row) bool { return !row.isApplication() })
}

var tables = template.Must(template.New("").Funcs(template.FuncMap{
	"join": strings.Join, "flag": flagText,
}).Parse(`
{{- define "rows"}}
| Workload | Peer | CPU time ratio | Throughput ratio | p99 ratio | CPU time, µs | Operations/s | Generator busy, % |
|---|---|---|---|---|---|---|---|
{{range .}}| {{join .Cells " | "}} |
{{end}}{{end -}}

{{.Machine}}.
{{join .Versions "; "}}.
Load average before the run: {{.Load}}. {{flag "rounds"}} rounds of {{flag "time"}} per server and load; {{.Took}} in all, with {{printf "%.0f" .Steal}}% steal time.

` + "```\n$ cd bench && {{.Command}}\n```" + `
{{with .Absent}}
Not measured: {{join . "; "}}.
{{end}}{{with .Applications}}
## Applications

Rounds are five times as long. CPU time and bytes written are per operation of the whole run, with background work.

| Workload | Peer | CPU time ratio | Throughput ratio | p99 ratio | Bytes ratio | CPU time, µs | Operations/s | p99, µs | Bytes written | Generator busy, % |
|---|---|---|---|---|---|---|---|---|---|---|
{{range .}}| {{join .ApplicationCells " | "}} |
{{end}}{{end}}{{with $s := .Snapshots}}
## Snapshots

Each round has a snapshot or a rewrite of the log. Latencies are at {{.Rate}} sets per second.

| Workload | Peer | Throughput ratio during a snapshot | p99 ratio | p99.9 ratio |
|---|---|---|---|---|
{{range .Peers}}| {{join ($s.RatioCells .) " | "}} |
{{end}}
| Server | p99, ms | p99.9, ms | Snapshots | Ended within the round | Seconds each | At full speed: sets/s before | Sets/s during | Seconds |
|---|---|---|---|---|---|---|---|---|
{{range .Servers}}| {{join .Cells " | "}} |
{{end}}{{end}}{{with .Rows false}}
## Loads
{{template "rows" .}}{{end}}{{with .Rows true}}
## Large stores

The same loads with {{flag "items"}} keys.
{{template "rows" .}}{{end}}{{with .Cluster}}
## Cluster

{{.Tables}}
{{end}}{{with .Recoveries}}
## Recovery

| Recovery | Server | Seconds | Seconds per GB |
|---|---|---|---|
{{range .}}| {{.Name}} | {{.Server}} | {{.Seconds.Show 2}} | {{printf "%.2f" .PerGB}} |
{{end}}{{end}}{{with .Footprints}}
## Memory per item

| Server | Resident bytes beyond key and value, at {{flag "memory-items"}} items | Total resident MB, at {{flag "keys"}} items |
|---|---|---|
{{range .}}| {{.Name}} | {{.PerItem.Show 1}} | {{printf "%.1f" .Total}} |
{{end}}{{end}}{{with $all := .Backlogs}}
## Memory of a backlog

Resident MiB with {{flag "backlog"}} waiting messages of 100 bytes, and the ratio. Traffic replaces each message once.

| Peer | After sending | After a restart | Peak under traffic |
|---|---|---|---|
{{range slice . 1}}| {{join (.Cells (index $all 0)) " | "}} |
{{end}}{{end}}{{with .Strains}}
## Idle connections

| Server | Resident bytes per idle connection | p99 ratio, {{flag "idle"}} idle connections : none |
|---|---|---|
{{range .}}| {{.Name}} | {{printf "%.0f" .PerConnection}} | {{.P99.Show 2}} |
{{end}}{{end}}{{with .Expiries}}
## Mass expiry

Sets at {{flag "rate"}} per second, before and after {{flag "expiring"}} items expire at once.

| Server | Slowest set before, ms | Slowest set during expiry, ms | Reclaimed by the end, % |
|---|---|---|---|
{{range .}}| {{.Name}} | {{printf "%.1f" .Quiet}} | {{printf "%.1f" .During}} | {{printf "%.0f" .Reclaimed}} |
{{end}}{{end}}{{with .Quotas}}
## Quotas and users

A cache with 256 quotas and 1,000 users, one of them active, beside a cache with neither.
{{template "rows" .}}{{end}}
## Where WeensyDB loses

{{range .Losses}}- {{.}}
{{else}}In no measured median.
{{end}}
## Server commands

` + "```\n{{range .Servers}}{{.}}\n{{end}}```\n"))

// flagText returns the value of a flag as the page shows it.
func flagText(name string) string {
	value := flag.Lookup(name).Value.String()
	if n, err := strconv.Atoi(value); err == nil {
		return count(n)
	}
	return value
}

func (r report) write(w io.Writer) error { return tables.Execute(w, r) }

const (
	picture = "results.svg"
	heading = `# Benchmark results

This file is generated by one run of bench/matrix. [Measuring](README.md) describes the method.
A ratio is WeensyDB divided by the other server, computed per round and shown as median (minimum to maximum).
A pair is WeensyDB : the other server. CPU time is the server's, per operation.

![Server CPU time per operation, WeensyDB relative to the other server](%s)

`
)

// replace writes the tables to a file, and the chart beside it.
func (r report) replace(document string) error {
	var b strings.Builder
	fmt.Fprintf(&b, heading, picture)
	if err := r.write(&b); err != nil {
		return err
	}
	if err := os.WriteFile(document, []byte(b.String()), 0o644); err != nil {
		return err
	}
	file, err := os.Create(filepath.Join(filepath.Dir(document), picture))
	if err != nil {
		return err
	}
	defer file.Close()
	return r.draw(file)
}
