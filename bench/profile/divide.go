//go:build linux

package main

import (
	"strings"

	"github.com/google/pprof/profile"
)

// parts are what processor time is spent on, in the order of the table.
var parts = []string{"kernel", "copies", "wire", "table", "server", "Go runtime"}

// rooms are the packages whose time is that of a part, with what they call.
var rooms = []struct{ prefix, part string }{
	{"weensydb/wire.", "wire"}, {"weensydb/store.", "table"}, {"weensydb/lockcheck.", "table"}, {"weensydb/server.", "server"},
	{"weensydb/internal/engine.", "server"}, {"weensydb.", "server"},
}

// divide returns the share of each part in the samples of a profile.
func divide(p *profile.Profile) map[string]float64 {
	shares := map[string]float64{}
	total := 0.0
	for _, s := range p.Sample {
		n := float64(s.Value[0])
		shares[partOf(s)] += n
		total += n
	}
	for part := range shares {
		shares[part] /= total
	}
	return shares
}

// partOf says what the processor was doing: a system call, copying, or what the
// innermost of our packages had asked for.
func partOf(s *profile.Sample) string {
	for depth, location := range s.Location {
		for _, line := range location.Line { // the innermost first
			name := line.Function.Name
			switch {
			case depth == 0 && strings.HasPrefix(name, "runtime.memmove"):
				return "copies"
			case depth == 0 && strings.Contains(name, "yscall"):
				return "kernel"
			}
			for _, r := range rooms {
				if strings.HasPrefix(name, r.prefix) {
					return r.part
				}
			}
		}
	}
	return "Go runtime"
}
