//go:build unix

package lab

import (
	"testing"

	"weensydb/internal/testutil"
	"weensydb/sim"
)

// BenchmarkSteps counts the events that the cores of a protocol take in runs with faults by
// chance, all invariants checked after each. Other processes disturb processor time less.
func BenchmarkSteps(b *testing.B) {
	for _, name := range []string{"ricart-agrawala/contention", "membership-views/storm", "two-phase-commit/coordinator-away"} {
		b.Run(name, func(b *testing.B) {
			s, err := Find(name)
			if err != nil {
				b.Fatal(err)
			}
			w := sim.NewWorld(s.World)
			steps, began := 0, testutil.CPUTime()
			for seed := uint64(1); steps < b.N; seed++ {
				if f := w.Run(seed); f != nil {
					b.Fatal(f)
				}
				steps += w.Tally().Steps
			}
			b.ReportMetric(float64(steps)/(testutil.CPUTime()-began).Seconds(), "steps/cpu-s")
		})
	}
}
