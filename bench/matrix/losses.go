//go:build linux

package main

import (
	"fmt"
	"math"
	"strings"

	"weensydb/internal/clients/load"
)

func (r report) replicated() []replicatedRow {
	if r.Cluster == nil {
		return nil
	}
	return r.Cluster.rows
}

// Losses lists every median in which a peer is better.
func (r report) Losses() (all []string) {
	lost := func(name, other string, what ...string) {
		if len(what) > 0 {
			all = append(all, fmt.Sprintf("%s, to %s: %s", name, other, strings.Join(what, ", ")))
		}
	}
	worse := func(quantities []quantity, ratios ...float64) (what []string) {
		for i, ratio := range ratios {
			if q := quantities[i]; !q.reaches(ratio, 1) {
				what = append(what, q.name+" "+load.Number(ratio, 2))
			}
		}
		return what
	}
	usual := []quantity{cpu, rate, p99, written}
	for _, row := range r.rows {
		ratios := []float64{row.ratio(cpu).Median(), row.ratio(rate).Median(), row.ratio(p99).Median()}
		if row.isApplication() {
			ratios = append(ratios, row.ratio(written).Median())
		}
		lost(row.title(), row.Other, worse(usual, ratios...)...)
	}
	if r.Snapshots != nil {
		for _, peer := range r.Snapshots.Peers() {
			throughput, tail, farTail := r.Snapshots.ratios(peer)
			what := worse([]quantity{rate, p99, p999}, throughput, tail.Median(), farTail.Median())
			lost(snapshotsName(), peer.name, what...)
		}
	}
	for _, row := range r.replicated() {
		lost(row.name, etcd, worse(usual, row.cpu, row.rate, row.p99)...)
	}
	for _, f := range r.Footprints {
		if ours, other := r.Footprints[0].PerItem.Median(), f.PerItem.Median(); math.Round(ours) > math.Round(other) {
			lost("memory per item", f.Name, pairOf(ours, other, 0)+" bytes")
		}
		if ours := r.Footprints[0].Total; math.Round(ours) > math.Round(f.Total) {
			lost("total memory at "+count(*keys)+" items", f.Name, pairOf(ours, f.Total, 0)+" MB")
		}
	}
	for _, b := range r.Backlogs {
		if ours := r.Backlogs[0].filled; math.Round(ours) > math.Round(b.filled) {
			lost("memory of a backlog", b.Name, pairOf(ours, b.filled, 0)+" MiB")
		}
	}
	for _, e := range r.Expiries {
		if ours := r.Expiries[0].During; math.Round(ours*10) > math.Round(e.During*10) {
			lost("slowest set during mass expiry", e.Name, pairOf(ours, e.During, 1)+" ms")
		}
	}
	for _, s := range r.Strains {
		if ours := r.Strains[0].PerConnection; math.Round(ours) > math.Round(s.PerConnection) {
			lost("memory per idle connection", s.Name, pairOf(ours, s.PerConnection, 0)+" bytes")
		}
		if ours, other := r.Strains[0].P99.Median(), s.P99.Median(); !p99.reaches(ours, 1) && !p99.reaches(ours/other, 1) {
			lost("effect of idle connections on p99", s.Name, pairOf(ours, other, 2))
		}
	}
	return all
}
