//go:build linux

package main

import (
	"fmt"
	"math"
	"strings"

	"weensydb/load"
)

// A verdict is a result beside its target.
type verdict struct {
	Name, Quantity, Result, Target string
	Met                            bool
}

func judge(name, against string, q quantity, ratio load.Sample, limit float64) verdict {
	target := "at most "
	if q.higher {
		target = "at least "
	}
	return verdict{name, q.name + " : " + against, ratio.Show(2), target + load.Number(limit, 2), q.reaches(ratio.Median(), limit)}
}

// The quantities of a recovery and of a footprint.
var (
	duration = quantity{name: "time"}
	resident = quantity{name: "resident bytes"}
)

// Verdicts returns the measured results that have a target.
func (r report) Verdicts() (all []verdict) {
	for _, row := range r.rows {
		for _, a := range row.aims {
			if a.against == row.Other {
				all = append(all, judge(row.name, row.Other, *a.quantity, row.ratio(*a.quantity), a.ratio))
			}
		}
	}
	for _, row := range r.replicated() {
		if row.target > 0 {
			all = append(all, verdict{row.name, "throughput : " + etcd, row.shown, fmt.Sprint("at least ", row.target), row.rate >= row.target})
		}
	}
	for _, c := range r.Recoveries {
		all = append(all, judge(c.Name(), baseline, duration, c.Ratio(), recoveryTarget))
	}
	for _, f := range r.Footprints {
		if f.Name == baseline {
			all = append(all, judge("memory per item", baseline, resident, r.Footprints[0].PerItem.Ratios(f.PerItem), 1))
		}
	}
	return all
}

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
	worse := func(ratios ...float64) (what []string) {
		for i, q := range []quantity{cpu, rate, p99} {
			if !q.reaches(ratios[i], 1) {
				what = append(what, q.name+" "+load.Number(ratios[i], 2))
			}
		}
		return what
	}
	for _, row := range r.rows {
		if row.Other != echoName { // echo stores nothing
			lost(row.title(), row.Other, worse(row.ratio(cpu).Median(), row.ratio(rate).Median(), row.ratio(p99).Median())...)
		}
	}
	for _, row := range r.replicated() {
		lost(row.name, etcd, worse(row.cpu, row.rate, row.p99)...)
	}
	for _, c := range r.Recoveries {
		if ratio := c.Ratio().Median(); !duration.reaches(ratio, 1) {
			lost(c.Name(), baseline, "time "+load.Number(ratio, 2))
		}
	}
	for _, f := range r.Footprints {
		if ours, other := r.Footprints[0].PerItem.Median(), f.PerItem.Median(); math.Round(ours) > math.Round(other) {
			lost("memory per item", f.Name, pairOf(ours, other, 0)+" bytes")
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
