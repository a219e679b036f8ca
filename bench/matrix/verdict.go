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
	if c := r.Cluster; c != nil {
		all = append(all, verdict{"replicated sets", "throughput : " + etcd, c.sets, fmt.Sprint("at least ", replicationTarget), c.median >= replicationTarget})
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

// Losses lists every median in which a peer is better.
func (r report) Losses() (all []string) {
	lost := func(name, other string, what ...string) {
		if len(what) > 0 {
			all = append(all, fmt.Sprintf("%s, to %s: %s", name, other, strings.Join(what, ", ")))
		}
	}
	for _, row := range r.rows {
		var what []string
		for _, q := range []quantity{cpu, rate, p99} {
			if ratio := row.ratio(q).Median(); row.Other != echoName && !q.reaches(ratio, 1) { // echo stores nothing
				what = append(what, q.name+" "+load.Number(ratio, 2))
			}
		}
		lost(row.title(), row.Other, what...)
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
	}
	return all
}
